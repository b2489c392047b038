/** The generator refuses locks and vetoes that may protect nothing, and is silent about sound ones. */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { root } from "../tidy/source.ts";
import {
  acquire,
  approve,
  notify,
  call,
  cooldown,
  door,
  polling,
  release,
  rest,
  work,
} from "./protection-cases.ts";
import { aura, risksIn, workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

let bench: Workbench;
beforeEach(() => void (bench = workbench()));
afterEach(() => bench.close());

/** The step and code of each risk. */
function warned(...source: Parameters<typeof polling>): readonly string[] {
  bench.write("poll.ts", polling(...source));
  return risksIn(bench.folder, "poll.ts").flatMap(
    (text) => /step ([^:]+):.*\((AURA\d+)\)$/.exec(text)?.slice(1).join(" ") ?? [],
  );
}

const callee = (name: string, session: string, ...steps: readonly string[]): string =>
  `export const ${name} = choreography("${name}", { roles: { holder: one, voter: many }, session: "${session}", within: 10 })${steps.join("").replaceAll('"chair"', '"holder"')}.returns("nothing");`;
const tell = (by: string, to: string, more = "") =>
  `.send("Tell", { by: "${by}", to: "${to}", ${more} })`;
const choice = (yes: string, no: string) =>
  `.choice("Yes | No", { by: "chair", branches: { Yes: (b) => b.broadcast("Yes", { by: "chair" })${yes}, No: (b) => b.broadcast("No", { by: "chair" })${no} } })`;

describe("a release", () => {
  it("with the user's own taking choreography warns, unless its params say otherwise", () => {
    const giving = (params: string) =>
      warned("Take . Give", [
        acquire("Take", "keys", door, "own"),
        release("Give", "keys", params, "own"),
      ]);
    expect(giving(door)).toEqual(["Give AURA1530"]);
    expect(giving('() => ({ operation: "release" })')).toEqual([]);
  });
});

describe("two names", () => {
  const nested = (outer: string, inner: string) =>
    warned("Take . More . Less . Give", [
      acquire("Take", "keys", outer),
      acquire("More", "bolt", inner),
      release("Less", "bolt", inner),
      release("Give", "keys", outer),
    ]);

  it("warn for the same computed params, and not for other operations", () => {
    expect(nested("({ params }) => params", "({ params }) => params")).toEqual(["More AURA1531"]);
    expect(nested("({ params }) => params.a", "({ params }) => params.b")).toEqual([]);
    expect(nested(door, '() => ({ operation: "gate" })')).toEqual([]);
  });

  it("pass if no two locks are ever held at once", () => {
    const steps = [acquire(), release(), acquire("More", "bolt"), release("Less", "bolt")];
    expect(warned("Take . Give . More . Less", steps)).toEqual([]);
  });

  it("warn across a call, and not once the lock has one name and is free", () => {
    const inner = (lock: string) =>
      callee("inner", "Take . Give", acquire("Take", lock), release("Give", lock));
    const long = door.replace("MINUTE", "600");
    expect(
      warned(
        "Take . Sub . Give",
        [acquire("Take", "keys", long), call("Sub", "inner"), release()],
        inner("bolt"),
      ),
    ).toEqual(["Sub AURA1531"]);
    expect(
      warned("Take . Give . Sub", [acquire(), release(), call("Sub", "inner")], inner("keys")),
    ).toEqual([]);
  });
});

describe("a plain call", () => {
  it("warns for a choreography that takes a lock elsewhere", () => {
    expect(
      warned("Take . Give . Sub", [
        acquire("Take", "keys", door, "own"),
        release(),
        call("Sub", "own"),
      ]),
    ).toEqual(["Sub AURA1532"]);
  });

  it("is silent if it returns the grant, takes no lock, or is allowed", () => {
    expect(warned("Take", [call("Take", "takeLock", "/** @allow AURA1532 */")])).toEqual([]);
    expect(warned("Take", [call("Take", "takeLock", "/** @allow AURA1533 */")])).toEqual([
      "Take AURA1532",
    ]);
    expect(warned("Sub", [call("Sub", "own")])).toEqual([]);
    const wrapper = callee("wrapper", "Take", call("Take", "takeLock")).replace(
      '"nothing"',
      '"Take"',
    );
    expect(warned("Work", [work("everyone")], wrapper)).toEqual([]);
  });
});

describe("a plain call that releases", () => {
  const early = call("Early", "giveLock");
  const gate = early.replace('"door"', '"gate"');

  it.each<readonly [string, readonly string[], boolean]>([
    ["Take . Early . Rest . Give", [acquire(), early, rest("5"), release()], true],
    ["Take . { Yes . Early | No } . Give", [acquire(), choice(early, ""), release()], true],
    ["Take . Early . Give", [acquire(), call("Early", "wrapper"), release()], true],
    ["Take . Early . Give", [acquire(), gate, release()], false],
    ["Take . Give . Early", [acquire(), release(), early], false],
    [
      "Take . { Yes . Give | No . Free } . Early",
      [acquire(), choice(release(), release("Free")), early],
      false,
    ],
  ])("in %s, case %#", (session, steps, warns) => {
    expect(warned(session, steps, callee("wrapper", "Early", early))).toEqual(
      warns ? ["Early AURA1532"] : [],
    );
  });
});

describe("a lease of 60 epochs", () => {
  const terms =
    'export const terms = { operation: "door", lease: MINUTE }; export const termsOf = () => terms;';
  const loop = (atMost: string) =>
    `.rec("Loop", { atMost: ${atMost} }, (r) => r${choice('.again("Loop")', "")})`;

  it.each<readonly [string, readonly string[], boolean]>([
    ["Take . Rest . Give", [acquire(), rest("MINUTE + 1"), release()], true],
    ["Take . Rest . Give", [acquire(), rest("MINUTE - 1"), release()], false],
    ["Take . Rest . Give", [acquire(), rest('"pause"'), release()], false],
    [
      "Take . Rest . Give",
      [acquire("Take", "keys", "({ params }) => params"), rest("100"), release()],
      false,
    ],
    ["Take . Rest . Tell . Give", [acquire(), rest("55"), tell("chair", "voter"), release()], true],
    [
      "Take . Rest . Give",
      [acquire("Take", "keys", "() => ({ ...terms, tries: 1 })"), rest("100"), release()],
      true,
    ],
    [
      "Take . Rest . Give",
      [acquire("Take", "keys", "() => ({ ...termsOf() })"), rest("100"), release()],
      true,
    ],
    [
      "Take . Rest . Give",
      [acquire("Take", "keys", "() => ({ ...terms, lease: 600 })"), rest("100"), release()],
      false,
    ],
    [
      "Take . Rest . Give",
      [
        acquire("Take", "keys", "({ params }) => ({ ...terms, ...params })"),
        rest("100"),
        release(),
      ],
      false,
    ],
    ["Take . Give . Rest", [acquire(), release(), rest("100")], false],
    ["Rest . Take . Give", [rest("100"), acquire(), release()], false],
    ["Take . { Yes . Rest | No } . Give", [acquire(), choice(rest("55"), ""), release()], true],
    [
      "Take . { Yes . Give . Rest | No . Free }",
      [acquire(), choice(release() + rest("55"), release("Free"))],
      false,
    ],
    ["Take . rec Loop { { Yes . Loop | No } } . Give", [acquire(), loop("7"), release()], true],
    ["Take . rec Loop { { Yes . Loop | No } } . Give", [acquire(), loop("5"), release()], false],
    ["Take . Sub . Give", [acquire(), call("Sub", "slow"), release()], true],
  ])("in %s, case %#", (session, steps, warns) => {
    expect(warned(session, steps, callee("slow", "Rest", rest("2 * MINUTE")) + terms)).toEqual(
      warns ? ["Take AURA1533"] : [],
    );
  });

  it.each([
    ['const lease = 60; return { operation: "door", lease };', true],
    ["const half = 30; const all = { lease: 2 * half }; return all;", true],
    ["const MINUTE = 600; return { lease: MINUTE };", false],
    ["let lease = 60; lease *= 10; return { lease };", false],
    ["const all = { lease: 60 }; all.lease = 600; return all;", false],
  ])("in the function body %s", (body, warns) => {
    const steps = [acquire("Take", "keys", `() => { ${body} }`), rest("100"), release()];
    expect(warned("Take . Rest . Give", steps)).toEqual(warns ? ["Take AURA1533"] : []);
  });

  it("around a stream is not told to grow", () => {
    const stream = loop("0").replace("atMost: 0", 'until: "cancelled"');
    bench.write(
      "poll.ts",
      polling("Take . rec Loop { { Yes . Loop | No } } . Give", [acquire(), stream, release()]),
    );
    expect(risksIn(bench.folder, "poll.ts")).toContainEqual(
      expect.stringContaining("a stream before its release can outlast any lease"),
    );
  });
});

describe("a wait for vetoes", () => {
  const more = callee("cool", "Rest", cooldown()) + callee("act", "Work", work('"voter"'));
  const optional = tell("chair", "clerk", 'within: 5, onTimeout: "absent"');
  const beside = (waiting: string, label: string, other: string) =>
    `.parallel("Rest || ${label}", { Rest: (b) => b${waiting}, ${label}: (b) => b${other} })`;

  it.each<readonly [string, readonly string[], readonly string[]]>([
    ["( Rest || Work )", [beside(cooldown(), "Work", work('"clerk"'))], ["Work"]],
    ["( Rest || Work )", [beside(cooldown("everyone"), "Work", work('"chair"'))], ["Work"]],
    ["( Rest || Sub )", [beside(cooldown(), "Sub", call("Sub", "act"))], ["Sub"]],
    ["( Rest || Work )", [beside(rest("48"), "Work", work('"clerk"'))], []],
    [
      "( Rest || Sub ) . Work",
      [beside(cooldown("everyone"), "Sub", work("everyone", "Sub")), work('"clerk"')],
      [],
    ],
    ["Rest . Tell", [cooldown(), tell("clerk", "chair")], ["Tell"]],
    ["Rest . Tell . Work", [cooldown(), tell("chair", "voter"), work('"clerk"')], ["Work"]],
    ["Rest . Sub", [cooldown(), call("Sub", "act")], ["Sub"]],
    ["Sub . Work", [call("Sub", "cool"), work('"clerk"')], ["Work"]],
    ["Sub . Work", [call("Sub", "cool"), work('"voter"')], ["Work"]],
    ["{ Yes . Rest | No } . Work", [choice(cooldown(), ""), work('"clerk"')], ["Work"]],
    ["Rest . Tell? . Work", [cooldown(), optional, work('"clerk"')], ["Work"]],
    [
      "Rest . Tell? . Work",
      [cooldown(), optional, work('"clerk"').replace("() => 1", "({ Tell }) => Tell")],
      [],
    ],
    [
      "Rest . Tell? . { Yes | No }",
      [cooldown(), optional, choice("", "").replaceAll("chair", "clerk")],
      [],
    ],
    ["Rest . Work", [cooldown("everyone"), work('"clerk"')], []],
    ["Rest . Work", [cooldown(), work('"chair"')], []],
    ["Rest . Work", [cooldown(), work("everyone")], []],
    ["Rest . Work", [rest("48", '"chair"'), work('"clerk"')], []],
    ["Work . Rest", [work('"clerk"'), cooldown()], []],
    ["Rest . Tell . Work", [cooldown(), tell("chair", "clerk"), work('"clerk"')], []],
    ["Rest . { Yes . Work | No }", [cooldown(), choice(work('"clerk"'), "")], []],
    ["Sub . Work", [call("Sub", "cool"), work('"chair"')], []],
  ])("in %s, case %#", (session, steps, early) => {
    expect(warned(session, steps, more)).toEqual(early.map((step) => `${step} AURA1630`));
  });
});

describe("an optional empty message", () => {
  const optional = (comment = "") => tell("chair", "clerk", `${comment} onTimeout: "absent"`);
  it.each([
    ["Tell?", [optional("/* @allow AURA1631 */")], []],
    ["Work . Tell?", [work('"chair"'), optional()], []],
    [
      "first ( Rest || Tell . Work )",
      [
        `.parallel("Rest || Tell", { Rest: (b) => b${rest("5")}, Tell: (b) => b${tell("clerk", "chair", "")}${work('"chair"')} }, { first: "chair" })`,
      ],
      ["Tell AURA1631"],
    ],
    [
      "first ( Work || Tell )",
      [
        `.parallel("Work || Tell", { Work: (b) => b${work('"chair"')}, Tell: (b) => b${tell("chair", "clerk", "")} }, { first: "chair" })`,
      ],
      ["Tell AURA1631"],
    ],
    ["Work . Tell?", [work('"clerk"'), optional()], ["Tell AURA1631"]],
    ["{ Yes . Tell? | No }", [choice(optional(), "")], ["Tell AURA1631"]],
  ])("in %s, case %#", (session, steps, expected) => {
    expect(warned(session, steps)).toEqual(expected);
  });
});

describe("a step's own within", () => {
  const short = notify('within: "1m"');
  const back = (within: string) =>
    tell("clerk", "chair", `within: "${within}"`).replace("Tell", "Back");
  const twice = [approve, back("3d"), tell("chair", "clerk", 'within: "3d"')];
  const loop = `.rec("Next", { until: "cancelled" }, (l) => l${short}${back("1m")}${approve}.again("Next"))`;
  const more = callee("brief", "Tell", tell("chair", "voter", "within: 5"));
  it.each([
    ["Approve . Notify", [approve, notify("")], []],
    ["Approve . Notify", [approve, notify('within: "73h"')], []],
    ["Approve . Notify", [approve, notify("/* @allow AURA1632 */ within: 5")], []],
    ["Approve . Tell . Notify", [approve, tell("clerk", "voter"), short], []],
    ["Approve . Back", [approve, back("1m")], []],
    [
      "( Approve || Notify )",
      [`.parallel("Approve || Notify", { Approve: (b) => b${approve}, Notify: (b) => b${short} })`],
      [],
    ],
    ["Approve . Back . Tell . Notify", [...twice, notify('within: "3d"')], []],
    ["Approve . Back . Tell . Notify", [...twice, notify('within: "4d"')], ["Notify"]],
    ["Tell . Notify", [tell("chair", "clerk"), notify("within: 5")], ["Notify"]],
    ["Approve . Rest . Notify", [approve, rest('"1d"', '"voter"'), short], ["Notify"]],
    ["{ Yes . Approve | No } . Notify", [choice(approve, ""), short], ["Notify"]],
    ["rec Next { Notify . Back . Approve . Next }", [loop], ["Notify"]],
    ["Approve . Sub", [approve, call("Sub", "brief")], ["Sub"]],
  ])("in %s, case %#", (session, steps, cut) => {
    expect(warned(session, steps, more)).toEqual(cut.map((step) => `${step} AURA1632`));
  });
});

it(
  "the built-in protocols, the examples and their fixtures get no warning",
  { timeout: 120_000 },
  async () => {
    const { code, errors } = await aura(root, [
      "check",
      "protocols",
      "examples",
      "test/fixtures/protocols",
    ]);
    expect({ code, errors }).toEqual({ code: 0, errors: [] });
  },
);

describe("a stream's commit point", () => {
  const stream = (session: string, steps: readonly string[], more = "") =>
    warned(
      `rec Next { Tick . ${session} . Next }`,
      [
        '.rec("Next", { until: "cancelled" }, (l) => l.broadcast("Tick", { by: "chair", commits: true })',
        ...steps,
        '.again("Next"))',
      ],
      more,
    );
  const charge = (at: string) => `.local("Charge", { at: ${at}, action: () => 1, once: true })`;

  it("covers its sender, and not a role that only receives", () => {
    expect(stream("Charge", [charge('"chair"')])).toEqual([]);
    expect(stream("Charge", [charge('"clerk"')])).toEqual(["Next AURA1431"]);
  });

  it("covers a role from which messages lead to its sender", () => {
    const toVoters = [charge('"clerk"'), tell("clerk", "voter")];
    const reply = '.collect("Reply", { by: "voter", atLeast: "all" })';
    expect(stream("Charge . Tell", [charge('"clerk"'), tell("clerk", "chair")])).toEqual([]);
    expect(stream("Charge . Tell", toVoters)).toEqual(["Next AURA1431"]);
    expect(stream("Charge . Tell . Reply*", [...toVoters, reply])).toEqual([]);
  });

  it("covers a family only through a message of each member", () => {
    const selected = tell("voter", "chair", "only: ({ participants }) => participants.voter[0]");
    const all = '.collect("Tell", { by: "voter", atLeast: "all" })';
    expect(stream("Charge . Tell", [charge('"voter"'), selected])).toEqual(["Next AURA1431"]);
    expect(stream("Charge . Tell*", [charge('"voter"'), all])).toEqual([]);
  });

  it("counts only in a branch that repeats", () => {
    const commit = tell("chair", "clerk", "commits: true");
    const exiting = (session: string, yes: string, no: string) =>
      warned(`rec Next { Charge . ${session} }`, [
        `.rec("Next", { until: "cancelled" }, (l) => l${charge('"chair"')}${choice(`${yes}.again("Next")`, no)})`,
      ]);
    expect(exiting("{ Yes . Next | No . Tell }", "", commit)).toEqual(["Next AURA1431"]);
    expect(exiting("{ Yes . Tell . Next | No }", commit, "")).toEqual([]);
  });

  it("covers an arbiter through its record", () => {
    const race = `.parallel("Tell || Due", { Tell: (b) => b${tell("chair", "clerk", "/* @allow AURA1631 */")}, Due: (b) => b.wait("Due", { at: "clerk", epochs: 1 })${charge('"clerk"')} }, { first: "clerk" })`;
    expect(stream("first ( Tell || Due . Charge )", [race])).toEqual([]);
  });

  it("follows roles into a call", () => {
    const inner = callee("inner", "Charge . Tell", charge('"holder"'), tell("holder", "voter"));
    const byChair = call("Bill", "inner");
    expect(stream("Bill", [byChair], inner)).toEqual([]);
    expect(stream("Bill", [byChair.replace("chair", "clerk")], inner)).toEqual(["Next AURA1431"]);
  });
});
