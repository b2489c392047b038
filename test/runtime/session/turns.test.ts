/** Turns of the written recursion, for roles whose own loops have another shape or that are told late. */
import { expect, it } from "vitest";
import { checkGlobal } from "../../../dsl/check/check.ts";
import type { ActionContext } from "../../../dsl/model/action.ts";
import { everyone } from "../../../dsl/model/role.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { scriptsOf } from "../../fuzz/play.ts";
import { globalOf } from "../../fuzz/steps.ts";
import type { List, Step } from "../../fuzz/steps.ts";
import { Said, sessionOf } from "../scripts.ts";
import { errorOf, outcomeOf, stageOf, untilOver } from "../stage.ts";

const roles = { p: "one", q: "one", r: "one" } as const;
const participants = { p: "alice", q: "bob", r: "carol" };

interface Known {
  readonly turn?: number;
  readonly [name: string]: unknown;
}

const say = (label: string, to: string, text: (known: Known) => unknown = () => ""): Step => {
  const payload = (known: Known) => ({ text: String(text(known)) });
  const said = { label, by: "p", event: Said, within: 10, payload } as const;
  return to === everyone ? { verb: "broadcast", ...said } : { verb: "send", to, ...said };
};

/** `p` decides by the turn which of the branches, named by their first steps, it takes. */
const choose = (names: readonly string[], ...branches: readonly List[]): Step => ({
  verb: "choice",
  label: branches.map(([first]) => first?.label).join(" | "),
  by: "p",
  decide: ({ turn = 0 }: Known) => names[turn],
  branches: branches.map((steps) => ({ label: steps[0]?.label ?? "", steps })),
});

const again: Step = { verb: "again", label: "Loop" };
const loop = (atMost: number, ...steps: List): Step => ({
  verb: "rec",
  label: "Loop",
  atMost,
  steps,
});

async function play(...steps: List) {
  const global = globalOf(roles, steps, { name: "test" });
  expect(checkGlobal(global)).toEqual([]);
  const scripts = scriptsOf(global);
  const stage = stageOf(3);
  const session = sessionOf(stage.roster, participants);
  const endings = Object.entries(participants).map(([role, device]) => {
    const script = scripts[role];
    if (script === undefined) throw new Error(`nobody is ${role}`);
    return stage.play({ script, scripts, session, device });
  });
  await untilOver(stage);
  return { endings: await Promise.all(endings), stage, session };
}

/** `r` is told something in each turn, and of the end after it: its first turn stands before its loop. */
const late = (atMost: number, turns: number, seen: unknown[]): List => [
  loop(
    atMost,
    say("Data", "r"),
    { verb: "local", label: "Seen", at: "r", action: ({ turn }: Known) => seen.push(turn) },
    choose(
      Array.from({ length: turns }, (_, turn) => (turn + 1 < turns ? "More" : "Stop")),
      [say("More", "q"), again],
      [say("Stop", "q"), say("End", "r")],
    ),
  ),
];

it("are counted by a role that learns of the end only afterwards", async () => {
  const seen: unknown[] = [];
  const { endings } = await play(...late(3, 3, seen));
  for (const ending of endings) outcomeOf(ending);
  expect(seen).toEqual([0, 1, 2]);
});

it("are as many as the bound for all, and one more is too many for all", async () => {
  const { endings } = await play(...late(3, 4, []));
  for (const ending of endings) {
    expect(errorOf(ending).message).toContain("exceeded its limit of 3 iterations");
  }
});

it("are the same for all in the recursion around one that was left", async () => {
  const seen: unknown[] = [];
  const inner: Step = {
    verb: "rec",
    label: "Inner",
    atMost: 3,
    steps: [
      choose(
        ["Go", "Go", "Out"],
        [say("Go", "q"), { verb: "again", label: "Inner" }],
        [say("Out", "q")],
      ),
    ],
  };
  const { endings } = await play(
    loop(
      2,
      say("Day", everyone),
      inner,
      say("Night", everyone),
      { verb: "local", label: "Count", at: everyone, action: ({ turn }: Known) => seen.push(turn) },
      choose(["More", "Stop"], [say("More", everyone), again], [say("Stop", everyone)]),
    ),
  );
  for (const ending of endings) outcomeOf(ending);
  expect(seen.toSorted((a, b) => Number(a) - Number(b))).toEqual([0, 0, 0, 1, 1, 1]);
});

it("take with them what they made known: what was taken once is shipped once", async () => {
  const shipped: unknown[] = [];
  const ship = ({ Take }: Known) => shipped.push(Take !== undefined);
  const names = ["Take", "Refuse", "Refuse"];
  const { endings } = await play(
    loop(
      3,
      choose(names, [say("Take", everyone)], [say("Refuse", everyone)]),
      { verb: "local", label: "Ship", at: "r", action: ship },
      choose(["More", "More", "Stop"], [say("More", everyone), again], [say("Stop", everyone)]),
    ),
  );
  for (const ending of endings) outcomeOf(ending);
  expect(shipped).toEqual([true, false, false]);
});

it("have no number for a role that is told of some, which judges no bound and draws nothing twice", async () => {
  const turns: unknown[] = [];
  const drawn: string[] = [];
  const draw = ({ entropy, ...known }: ActionContext<unknown, unknown>) => {
    turns.push("turn" in known);
    drawn.push(toHex(entropy("nonce")(16)));
  };
  const local = (label: string): Step => ({ verb: "local", label, at: "r", action: draw });
  const { endings } = await play(
    say("Begin", "r"),
    local("Before"),
    loop(
      5,
      say("Tick", "q"),
      choose(
        ["News", "Quiet", "News", "News", "Stop"],
        [say("News", "r"), local("Inside"), again],
        [say("Quiet", "q"), again],
        [say("Stop", "r"), say("Over", "q")],
      ),
    ),
  );
  for (const ending of endings) outcomeOf(ending);
  expect(turns).toEqual([false, false, false, false]);
  expect(new Set(drawn).size).toBe(4);
});
