/** The head's `within` counts from when a step's author can act. */
import { describe, expect, it } from "vitest";
import { checkGlobal } from "../../../dsl/check/check.ts";
import { project } from "../../dsl/project.ts";
import { abort, again, call, choice, globalOf, parallel, tell } from "../../fuzz/steps.ts";
import type { Global, Step } from "../../fuzz/steps.ts";
import { TimedRun } from "./run.ts";

const [two, three] = [
  { p: "one", q: "one" },
  { p: "one", q: "one", r: "one" },
] as const;
const NEVER = Infinity;

/** Steps with the head's `within`, written `"A1 p q"`, whose author takes some epochs. */
function stepsIn(run: TimedRun, within: number | string = "10s") {
  return (route: string, epochs = 9, more: object = {}): Step => {
    const [label = "", by = "", to] = route.split(" ");
    return Object.assign(
      tell(label, by, to),
      { within, isHeadWithin: true, payload: run.taking(epochs) },
      more,
    );
  };
}

function own(route: string, within: number): Step {
  const [label = "", by = "", to] = route.split(" ");
  return Object.assign(tell(label, by, to), { within });
}

function sleep(at: string, epochs: unknown): Step {
  return { verb: "wait", label: "W1", at, epochs };
}

/** A call in which p and q play. */
function called(label: string, ...steps: Step[]): Step {
  return call(label, globalOf(two, steps, { name: `sub${label}` }));
}

type Make = (step: ReturnType<typeof stepsIn>) => Global;

/** The errors by which devices ended, as `"bob at 10 misses alice"`. */
async function timeouts(make: Make, params?: object, pace?: number): Promise<readonly string[]> {
  const run = new TimedRun();
  const ends = await run.play(make(stepsIn(run)), params, pace);
  return ends.flatMap(({ device, epoch, error }) =>
    error?.code === "Timeout" ? `${device} at ${epoch} misses ${error.missing.join(", ")}` : [],
  );
}

/** p and q talk for `turns` iterations of at most `atMost`. */
function chat(
  step: ReturnType<typeof stepsIn>,
  turns: number,
  atMost: unknown,
  ...before: Step[]
): Step {
  const decide = ({ turn }: { readonly turn: number }): string => (turn + 1 < turns ? "P1" : "P3");
  const more = [step("P1 p q"), step("P2 q p"), again("Loop")];
  const steps = [...before, Object.assign(choice("p", more, [step("P3 p q")]), { decide })];
  return { verb: "rec", label: "Loop", atMost, steps };
}

describe("authors that take 9 of 10 seconds", () => {
  const backoff = ({ turn }: { readonly turn: number }): number => 100 * 2 ** turn;
  it.each<[string, Make]>([
    ["in a ring", (s) => globalOf(three, [s("P1 p q"), s("P2 q r"), s("P3 r p")])],
    ["after a sleep", (s) => globalOf(three, [sleep("p", "1h"), s("P1 p q"), s("P2 q r")])],
    ["after a sleep of a parameter", (s) => globalOf(two, [sleep("p", "pause"), s("P1 p q")])],
    [
      "after a missing step",
      (s) =>
        globalOf(three, [s("P1 p q"), s("P2 q r", NEVER, { onTimeout: "absent" }), s("P3 r p")]),
    ],
    [
      "after a step with a longer deadline",
      (s) =>
        globalOf(three, [
          Object.assign(own("P1 p q", 500), { payload: Reflect.get(s("P1 p q", 499), "payload") }),
          s("P2 q r"),
        ]),
    ],
    [
      "before an abort that a role learns of in place of another branch",
      (s) => {
        const gives = [
          s("P2 p q"),
          s("P3 q p"),
          Object.assign(abort("p"), { within: "10s", isHeadWithin: true }),
        ];
        return globalOf(three, [
          Object.assign(choice("p", [s("A1 p")], gives), { decide: () => "P2" }),
        ]);
      },
    ],
    ["after a loop of others", (s) => globalOf(three, [chat(s, 20, 20), s("P4 q r")])],
    ["after a loop with a parameter", (s) => globalOf(three, [chat(s, 20, "tries"), s("P4 q r")])],
    [
      "in and after a loop that backs off",
      (s) => globalOf(three, [chat(s, 4, 4, sleep("p", backoff)), s("P4 q r")]),
    ],
    [
      "after parallel blocks",
      (s) => globalOf(three, [parallel([s("P1 p q"), s("P2 q p")], [s("P3 p q")]), s("P4 p r")]),
    ],
    ["after a call", (s) => globalOf(three, [called("P9", s("P1 p q"), s("P2 q p")), s("P3 p r")])],
    [
      "in a call that they enter late",
      (s) => globalOf(two, [sleep("p", "1h"), called("P9", called("P8", s("P1 p q")))]),
    ],
  ])("are not timed out %s", async (_, make) => {
    expect(await timeouts(make, { pause: 500, tries: 20 })).toEqual([]);
  });
});

describe("a silent author", () => {
  it("is noticed after within by its only peer, however long they have talked", async () => {
    const make: Make = (s) => globalOf(two, [chat(s, 3, 50), s("P4 p q", 0), s("P5 q p", NEVER)]);
    expect(await timeouts(make)).toEqual([`alice at ${5 * 9 + 10} misses bob`]);
  });

  it("is given its sleep, at the session's pace", async () => {
    const make: Make = (s) => globalOf(two, [sleep("p", "1h"), s("P1 p q", NEVER)]);
    expect(await timeouts(make, {}, 2)).toEqual(["bob at 7220 misses alice"]);
  });

  it("is not given a sleep that its receiver has shared", async () => {
    const make: Make = (s) => globalOf(two, [sleep("everyone", "1h"), s("P1 p q", NEVER)]);
    expect(await timeouts(make)).toEqual(["bob at 3610 misses alice"]);
  });

  it("is noticed as soon in the third round of a ring as in the first", async () => {
    const round = (s: Parameters<Make>[0], n: number, epochs: number) => [
      s(`P${n}1 p q`, 0),
      s(`P${n}2 q r`, epochs),
      s(`P${n}3 r p`, 0),
    ];
    const make: Make = (s) =>
      globalOf(
        three,
        [0, 0, NEVER].flatMap((epochs, n) => round(s, n + 1, epochs)),
      );
    expect((await timeouts(make)).map((each) => each.replace(/^\w+ /, ""))).toEqual([
      "at 20 misses bob",
      "at 20 misses bob",
    ]);
  });

  it("is named by a role whose own sender is waiting for it", async () => {
    const make: Make = (s) => globalOf(three, [s("P1 p q", 0), s("P2 q r", NEVER), s("P3 r p")]);
    expect(await timeouts(make)).toEqual(["alice at 20 misses bob", "carol at 20 misses bob"]);
  });
});

describe("projection", () => {
  const step = stepsIn(new TimedRun());

  it("lengthens the receiver's wait for an optional step, and not the writer's", () => {
    const global = globalOf(two, [sleep("p", "1h"), step("P1 p q", 0, { onTimeout: "absent" })]);
    expect(project(global, "q")[0]).toMatchObject({ within: "10s", delay: "1h" });
    expect(project(global, "p")[1]).not.toHaveProperty("delay");
  });

  it("gives a loop of others the time of its iterations", () => {
    const [wait] = project(globalOf(three, [chat(step, 1, 1000), step("P4 q r")]), "r");
    expect(wait).toMatchObject({ delay: { product: [1999, "10s"] } });
  });
});

describe("the checker", () => {
  const step = stepsIn(new TimedRun());
  const optional = step("P1 p q", 0, { onTimeout: "absent" });
  const problemsOf = (global: Global) =>
    checkGlobal(global).map(({ code, what }) => `${code} ${what}`);

  it("counts the whole wait for an optional step against a later deadline", () => {
    const steps = (within: number) => [sleep("p", "1h"), optional, own("P2 q r", within)];
    expect(problemsOf(globalOf(three, steps(3610)))).toEqual([]);
    expect(problemsOf(globalOf(three, steps(3609)))).toEqual([
      "AURA1602 'r' waits 3609 epochs for 'P2', and 'q' can be 3610 epochs behind it",
    ]);
  });

  it("knows that the receiver of an optional step has waited for its author", () => {
    expect(problemsOf(globalOf(two, [sleep("p", "1h"), optional, own("P2 p q", 1)]))).toEqual([]);
  });

  it("refuses the header's within after a callee's parameter, but only for a role outside the call", () => {
    const callee = called("P9", sleep("p", "pause"), step("P1 p q"));
    expect(problemsOf(globalOf(three, [callee, step("P2 q r")]))).toEqual([
      "AURA1607 'r' cannot compute when the author of 'P2' can act, which is when the header's within starts",
    ]);
    expect(problemsOf(globalOf(three, [callee, step("P2 q p")]))).toEqual([]);
    expect(problemsOf(globalOf(three, [callee, own("P2 q r", 900), step("P3 q r")]))).toEqual([]);
  });
});
