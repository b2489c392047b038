/** The interpreter alone: branches, loops, forks and calls, turn by turn. */
import { describe, expect, it } from "vitest";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { proceed } from "../../../runtime/index.ts";
import { after, begin, brief, chosen, heard, started, value, written } from "../exchange.ts";
import { failure } from "../ledger/fixtures.ts";
import {
  Said,
  again,
  awaitAbort,
  compute,
  fork,
  gather,
  giveUp,
  hear,
  loop,
  offer,
  ret,
  say,
  scriptOf,
  select,
} from "../scripts.ts";

describe("an internal choice", () => {
  const choice = select({ Yes: [say("Yes", "y")], No: [compute("No", () => 1)] }, () => "No");

  it("asks which branch, performs it, and goes on behind it", () => {
    const step = begin(
      choice,
      compute("Last", () => 2),
    );
    expect(step.instruction).toMatchObject({ kind: "Compute", label: "Yes | No" });
    const inside = after(step, value("No"));
    expect(inside.instruction).toMatchObject({ kind: "Compute", label: "No", facts: {} });
    const behind = after(inside, value(1));
    expect(behind.instruction).toMatchObject({ label: "Last", facts: { No: 1 } });
    expect(after(behind, value(2)).instruction).toMatchObject({ kind: "Return", result: 2 });
  });

  it("says which event of its own would show that the branch was decided before", () => {
    const each = select({ Deep: [loop("X", 2, say("A", "a"))] }, () => "Deep");
    expect(begin(choice).instruction).toMatchObject({
      firsts: [{ branch: "Yes", step: "Yes", iteration: 0 }],
    });
    expect(begin(each).instruction).toMatchObject({ firsts: [{ branch: "Deep", step: "A" }] });
  });

  it.each([["Maybe"], ["toString"], [undefined], [1]])("of %s ends the script", (wrong) => {
    const { instruction } = after(begin(choice), value(wrong));
    const what = "the decision of 'Yes | No' is not one of its branches: Yes, No";
    const error = { code: "ActionFailed", what, where: { step: "Yes | No" } };
    expect(instruction).toMatchObject({ kind: "Abort", error });
  });

  it("can have an empty branch, and return inside one", () => {
    const step = begin(select({ Yes: [], No: [ret] }, () => "Yes"));
    expect(after(step, value("Yes")).instruction).toMatchObject({ kind: "Return" });
    expect(after(step, value("No")).instruction).toEqual({ kind: "Return", result: undefined });
  });
});

describe("an external choice", () => {
  const slow: ScriptNode = {
    instruction: "AwaitEvent",
    label: "Slow",
    from: "crowd",
    event: Said,
    within: 50,
  };
  const inner = offer("crowd", { Slow: [slow], Third: [hear("Third", "crowd")] });
  const either = [loop("X", 2, inner, again("X"))];
  const choice = offer("crowd", {
    First: [hear("First", "crowd"), hear("Tail", "crowd")],
    Slow: either,
    Third: either,
  });

  it("waits for the first events of all branches, as long as the longest", () => {
    const { instruction } = begin(choice, hear("Last", "crowd"));
    expect(instruction).toMatchObject({ kind: "AwaitBranch", from: "crowd", within: 50 });
    const { alternatives } = instruction as Extract<typeof instruction, { kind: "AwaitBranch" }>;
    expect(
      alternatives.map(({ branch, wanted, later }) => [branch, wanted.label, [...later].sort()]),
    ).toEqual([
      ["First", "First", ["First", "Last", "Tail"]],
      ["Slow", "Slow", ["Last", "Slow", "Third"]],
      ["Third", "Third", ["Last", "Slow", "Third"]],
    ]);
  });

  it("does not go through all that may follow it until somebody asks", () => {
    let looks = 0;
    const far: ScriptNode = {
      instruction: "Loop",
      label: "Far",
      atMost: 2,
      get steps() {
        looks += 1;
        return [hear("Last", "crowd")];
      },
    };
    const script = scriptOf("leader", choice, far);
    looks = 0;
    const { instruction } = started(script);
    expect(looks).toBe(0);
    const [first] = instruction.kind === "AwaitBranch" ? instruction.alternatives : [];
    expect(first?.later).toContain("Last");
  });

  it("tells what may follow it in each of two scripts that share its node", () => {
    const laterIn = (label: string) => {
      const { instruction } = begin(choice, hear(label, "crowd"));
      const [first] = instruction.kind === "AwaitBranch" ? instruction.alternatives : [];
      return [...(first === undefined ? [] : Object.assign({}, first).later)].sort();
    };
    expect(laterIn("One")).toEqual(["First", "One", "Tail"]);
    expect(laterIn("Other")).toEqual(["First", "Other", "Tail"]);
  });

  it("goes into the branch, which performs its own wait", () => {
    const inside = after(begin(choice, hear("Last", "crowd")), chosen("First"));
    expect(brief(inside.instruction)).toBe("AwaitEvent First#0");
    expect(brief(after(inside, heard("1"), heard("2")).instruction)).toBe("AwaitEvent Last#0");
    const nested = after(begin(choice), chosen("Slow"));
    expect(brief(nested.instruction)).toBe("AwaitBranch Slow | Third");
  });

  it.each<[string, readonly ScriptNode[]]>([
    ["nothing", []],
    ["a write", [say("A", "a")]],
    ["a wait for a family", [gather("A", "crowd", 1)]],
  ])("with a branch that begins with %s ends the script", (_, body) => {
    const { instruction } = begin(offer("crowd", { B: [hear("B", "crowd")], A: body }));
    const what = "the branch 'A' of 'B | A' does not begin with a wait for its event";
    expect(instruction).toMatchObject({ kind: "Abort", error: { code: "InvalidState", what } });
  });

  it("counts on the driver's answer", () => {
    expect(failure(() => after(begin(choice), heard("x"))).code).toBe("InvalidState");
    expect(after(begin(choice), chosen("Second")).instruction.kind).toBe("Abort");
  });
});

describe("a loop", () => {
  const stop = select({ On: [again("X")], Off: [] }, () => "Off");
  const body = [hear("Ask", "crowd"), say("Reply", "r"), stop];

  it("counts each step's turns, overwrites its facts, and falls through", () => {
    let step = begin(
      loop("X", 3, ...body),
      compute("Last", () => 0),
    );
    const seen: string[] = [];
    for (const answer of [
      ...[heard("one"), value({}), written, value("On")],
      ...[heard("two"), value({}), written, value("Off")],
    ]) {
      seen.push(brief(step.instruction));
      step = proceed(step.state, answer);
    }
    expect(seen).toEqual([
      ...["AwaitEvent Ask#0", "Compute Reply", "WriteToLedger Reply#0", "Compute On | Off"],
      ...["AwaitEvent Ask#1", "Compute Reply", "WriteToLedger Reply#1", "Compute On | Off"],
    ]);
    expect(step.instruction).toMatchObject({ label: "Last", facts: { Ask: { text: "two" } } });
    expect(step.instruction).toMatchObject({ turns: [] });
  });

  it("tells the turns of all loops around, and starts an inner one anew", () => {
    const inner = loop(
      "Y",
      2,
      compute("A", () => 1),
      select({ In: [again("Y")], Out: [] }, String),
    );
    let step = begin(loop("X", 2, inner, again("X")));
    const turns: string[] = [];
    for (const branch of ["In", "Out", "In", "Out"]) {
      const { instruction } = step;
      if (instruction.kind !== "Compute") throw new Error(instruction.kind);
      turns.push(instruction.turns.map((each) => `${each.loop}${each.turn}`).join());
      step = after(step, value(1), value(branch));
    }
    expect(turns).toEqual(["X0,Y0", "X0,Y1", "X1,Y0", "X1,Y1"]);
    expect(step.instruction).toMatchObject({ kind: "Abort", error: { code: "Infeasible" } });
  });

  it.each<[number | string, number]>([
    [1, 1],
    [3, 3],
    ["most", 2],
  ])("of %s at most ends the script in the turn after", (atMost, most) => {
    let step = begin(
      loop(
        "X",
        atMost,
        compute("A", () => 1),
        again("X"),
      ),
    );
    for (let turn = 0; turn < most; turn += 1) {
      expect(step.instruction).toMatchObject({ kind: "Compute", turns: [{ loop: "X", turn }] });
      step = after(step, value(turn));
    }
    const what = `the loop 'X' exceeded its limit of ${most} iterations`;
    const error = { code: "Infeasible", what, where: { step: "X" } };
    expect(step.instruction).toMatchObject({ kind: "Abort", error });
  });

  it.each([
    [0, "atMost is 0"],
    [-1, "atMost is -1"],
    [1.5, "atMost is 1.5"],
    [Number.NaN, "atMost is NaN"],
    ["half", "atMost is 1.5 (from the parameter 'half')"],
    ["missing", "atMost is not a number (from the parameter 'missing')"],
    ["toString", "atMost is not a number (from the parameter 'toString')"],
  ] as const)("of %s turns ends the script at once", (atMost, what) => {
    const { instruction } = begin(
      loop(
        "X",
        atMost,
        compute("A", () => 1),
      ),
    );
    expect(instruction).toMatchObject({ kind: "Abort", error: { code: "Infeasible", what } });
  });

  it("that nothing is in falls through or ends, and does not hang", () => {
    expect(begin(loop("X", 2)).instruction.kind).toBe("Return");
    expect(begin(loop("X", 100_000, again("X"))).instruction.kind).toBe("Abort");
  });

  it("that is not around its Again ends the script", () => {
    const { instruction } = begin(loop("X", 2, again("Y")));
    expect(instruction).toMatchObject({ kind: "Abort", error: { code: "InvalidState" } });
  });
});

describe("a fork", () => {
  const both = fork({
    P: [hear("P", "crowd"), compute("P2", () => 1)],
    Q: [say("Q", "q")],
    None: [],
  });

  it("starts each block, and joins what each has learnt and counted", () => {
    const last = compute("Last", () => 2);
    const step = begin(loop("X", 2, both, last, again("X")));
    if (step.instruction.kind !== "Fork") throw new Error(step.instruction.kind);
    const [p, q, none] = step.instruction.blocks;
    if (p === undefined || q === undefined || none === undefined) throw new Error("no blocks");
    expect([p, q, none].map(({ instruction }) => brief(instruction))).toEqual([
      ...["AwaitEvent P#0", "Compute Q", "EndOfBlock"],
    ]);
    expect(q.instruction).toMatchObject({ turns: [{ loop: "X", turn: 0 }] });
    const ends = [after(p, heard("p"), value(7)), after(q, value({}), written), none];
    for (const end of ends) expect(end.instruction).toEqual({ kind: "EndOfBlock" });
    const joined = proceed(step.state, { kind: "Joined", blocks: ends.map(({ state }) => state) });
    expect(joined.state.facts).toEqual({ P: { text: "p" }, P2: 7, Q: { text: "written" } });
    expect(joined.state.performed).toEqual({ "wait P": 1, "write Q": 1 });
    const next = after(joined, value(2));
    // What the turn made known has ended with it.
    expect(next.state.facts).toEqual({});
    if (next.instruction.kind !== "Fork") throw new Error(next.instruction.kind);
    expect(brief(next.instruction.blocks[0]?.instruction ?? { kind: "EndOfBlock" })).toBe(
      "AwaitEvent P#1",
    );
  });

  it("does not let one block undo what another has learnt anew", () => {
    const known = { P: "old", Q: "old" };
    const step = after(
      begin(
        compute("P", () => 0),
        compute("Q", () => 0),
        both,
      ),
      ...[value("old"), value("old")],
    );
    const blocks = [
      { facts: { ...known, P: "new" }, performed: {} },
      { facts: known, performed: {} },
    ];
    expect(proceed(step.state, { kind: "Joined", blocks }).state.facts).toEqual({
      ...known,
      P: "new",
    });
  });

  it("has no block that returns, and is frozen", () => {
    const { instruction, state } = begin(fork({ P: [ret] }));
    if (instruction.kind !== "Fork") throw new Error(instruction.kind);
    const error = { code: "InvalidState", what: "a block of a fork cannot return" };
    expect(instruction.blocks[0]?.instruction).toMatchObject({ kind: "Abort", error });
    expect([state.frames, state.outer, instruction.blocks].every(Object.isFrozen)).toBe(true);
  });
});

describe("giving up", () => {
  it("ends the script with its reason", () => {
    const error = { code: "Aborted", what: "sold out", where: { step: "abort" } };
    expect(begin(giveUp("sold out")).instruction).toMatchObject({ kind: "Abort", error });
  });

  it("of another is waited for, and is an error", () => {
    const step = begin(awaitAbort("crowd"));
    expect(step.instruction).toMatchObject({ kind: "AwaitAbort", from: "crowd", within: 10 });
    expect(failure(() => proceed(step.state, { kind: "Acknowledged" })).code).toBe("InvalidState");
    const error = new ProtocolError({ code: "Aborted", what: "gone", todo: "rest" });
    expect(proceed(step.state, { kind: "Failed", error }).instruction).toEqual({
      kind: "Abort",
      error,
    });
  });
});
