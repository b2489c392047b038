/** Compensation in the model checker: the runtime's rules hold, and wrong ones are caught. */
import { beforeEach, describe, expect, it, vi } from "vitest";
import { abortCauseOf } from "../../../runtime/session/role/abort-record.ts";
import type { Decision, DecisionWithProgress } from "../../../runtime/session/undo/decision.ts";
import type * as decisions from "../../../runtime/session/undo/decision.ts";
import type * as holds from "../../../runtime/session/undo/hold.ts";
import type { VerifyOptions } from "../../../runtime/verify/verify.ts";
import { modelOf } from "./fixtures.ts";
import { compute, end, gather, script, write } from "./scripts.ts";
import { hear } from "../scripts.ts";

const mistake = {
  decide: undefined as
    | ((right: DecisionWithProgress, self: string) => Decision | undefined)
    | undefined,
  skipsHold: false,
  /** Where a client goes by the rule of peers. */
  asPeer: "",
};

// Test files share their modules, so the mistakes go into a copy of the model checker.
const decisionPath = "../../../runtime/session/undo/decision.ts";
const holdPath = "../../../runtime/session/undo/hold.ts";
vi.resetModules();
vi.doMock(decisionPath, async (original) => {
  const real = await original<typeof decisions>();
  const sessionDecision: typeof real.sessionDecision = (role) => {
    const right = real.sessionDecision(role);
    return mistake.decide
      ? { ...right, decision: mistake.decide(right, role.env.device.id) }
      : right;
  };
  const serverDecision: typeof real.serverDecision = (role) =>
    mistake.asPeer === "always" ? real.sessionDecision(role).decision : real.serverDecision(role);
  const failsWithoutServer: typeof real.failsWithoutServer = (role) =>
    mistake.asPeer === "offline"
      ? real.sessionDecision(role).decision === "undo"
      : real.failsWithoutServer(role);
  return { ...real, sessionDecision, serverDecision, failsWithoutServer };
});
vi.doMock(holdPath, async (original) => {
  const real = await original<typeof holds>();
  const holdOf: typeof real.holdOf = (role) => (mistake.skipsHold ? undefined : real.holdOf(role));
  return { ...real, holdOf };
});
const { verify } = await import("../../../runtime/verify/verify.ts");
vi.doUnmock(decisionPath);
vi.doUnmock(holdPath);
vi.resetModules();

beforeEach(() => {
  Object.assign(mistake, { decide: undefined, skipsHold: false, asPeer: "" });
});

const saga = modelOf("fixtures/protocols/saga", "saga", 1);
const stay = modelOf("fixtures/protocols/saga", "stay", 1);

/** Each member books, and a coordinator continues with two of them. */
const quorum = {
  name: "a quorum of bookings",
  scripts: {
    agency: script("rooms", "agency", [gather("Room", "hotel", 2), write("Done"), end]),
    hotel: script("rooms", "hotel", [
      Object.assign(write("Room"), { once: true, undo: () => undefined }),
      hear("Done", "agency"),
      end,
    ]),
  },
  options: { devices: { hotel: 3 }, faults: 1, timeouts: "any" } satisfies VerifyOptions,
};

/** The last step has an event for each member. The hotel must not complete after the first of them. */
const notice = {
  name: "a last message to a family",
  scripts: {
    agency: script("notice", "agency", [
      hear("Room", "hotel"),
      Object.assign(write("Tell"), { once: true, toEach: "guest", undo: () => undefined }),
      end,
    ]),
    hotel: script("notice", "hotel", [
      Object.assign(write("Room"), { once: true, undo: () => undefined }),
      end,
    ]),
    guest: script("notice", "guest", [
      Object.assign(hear("Tell", "agency"), { addressed: true }),
      end,
    ]),
  },
  options: { devices: { guest: 2 }, faults: 1, timeouts: "any" } satisfies VerifyOptions,
};

/** The agency finishes before a message that the hotel needs from every member. */
const deposits = {
  name: "a message from a whole family",
  scripts: {
    agency: script("deposits", "agency", [
      Object.assign(write("Hold"), { once: true, undo: () => undefined }),
      end,
    ]),
    guest: script("deposits", "guest", [hear("Hold", "agency"), write("Pay"), end]),
    hotel: script("deposits", "hotel", [gather("Pay", "guest", "all"), end]),
  },
  options: { devices: { guest: 2 }, faults: 1, timeouts: "any" } satisfies VerifyOptions,
};

function broken({ scripts, options }: typeof saga, more: Partial<VerifyOptions> = {}) {
  const { counterexamples, isExhaustive } = verify(scripts, { ...options, ...more });
  expect(isExhaustive).toBe(true);
  return Object.fromEntries(counterexamples.map(({ property, steps }) => [property, steps]));
}

function undoOnOwnTimeout(
  { decision, deciders }: DecisionWithProgress,
  self: string,
): Decision | undefined {
  const abort = deciders.find(({ device }) => device === self)?.abort;
  return abort && abortCauseOf(abort)?.code === "Timeout" ? "undo" : decision;
}

it.each([saga, stay, quorum, notice, deposits])("$name holds with the runtime's rules", (model) => {
  expect(broken(model)).toEqual({});
});

it("catches a role that undoes on its own timeout", () => {
  mistake.decide = undoOnOwnTimeout;
  expect(broken(saga)).toMatchInlineSnapshot(`
    {
      "atomic": [
        "agency writes Trip",
        "airline writes Flight",
        "agency writes Stay",
        "airline times out, having seen agency's Trip",
        "hotel writes Room",
        "agency finishes its steps",
        "agency completes, having seen airline's Flight, hotel's Room",
        "agency keeps its steps",
        "airline undoes its steps, having seen agency's Trip",
      ],
    }
  `);
});

it("finds the same trace without reductions, and whatever the faults and timeouts", () => {
  mistake.decide = undoOnOwnTimeout;
  const reductions = { view: false, steps: false, order: false, symmetry: false, dead: false };
  expect(broken(stay)).toHaveProperty("atomic");
  expect(broken(stay, { reductions, faults: 0, timeouts: "none" })).toEqual(broken(stay));
});

it("catches a role that completes while a later step can still fail", () => {
  mistake.skipsHold = true;
  expect(broken(saga)).toMatchInlineSnapshot(`
    {
      "atomic": [
        "agency writes Trip",
        "agency times out, having seen nothing",
        "airline writes Flight",
        "airline finishes its steps",
        "airline completes, having seen agency's Trip",
        "airline keeps its steps",
        "agency undoes its steps, having seen nothing",
      ],
    }
  `);
});

it("catches a member that undoes before the coordinator has ended", () => {
  mistake.decide = ({ decision }) => decision ?? "undo";
  expect(broken(quorum)).toHaveProperty("atomic");
});

it("catches a rule that undoes a session that every required role has completed", () => {
  mistake.decide = ({ decision }) => decision && "undo";
  expect(broken(quorum)).toHaveProperty("atomic");
});

it("catches a rule that leaves a role in doubt although none has crashed", () => {
  mistake.decide = ({ decision }) => (decision === "keep" ? decision : undefined);
  expect(broken(stay)).toMatchInlineSnapshot(`
    {
      "doubt": [
        "agency times out, having seen nothing",
        "hotel times out, having seen nothing",
        "guest times out, having seen nothing",
        "agency stays in doubt",
      ],
    }
  `);
});

it("proves nothing if the ledgers exceed the limit", () => {
  expect(verify(saga.scripts, { ...saga.options, limit: 200 }).isExhaustive).toBe(false);
});

describe("with a server", () => {
  const undoable = { once: true, undo: () => undefined };
  /** The server can complete before the clients' message, and before the action after it. */
  const lobby = {
    name: "a message between clients",
    scripts: {
      agency: script("lobby", "agency", [end]),
      hotel: script("lobby", "hotel", [Object.assign(write("Room"), undoable), end]),
      guest: script("lobby", "guest", [
        hear("Room", "hotel"),
        Object.assign(compute("Key"), undoable),
        end,
      ]),
    },
    options: { devices: {}, faults: 0, timeouts: "any" } satisfies VerifyOptions,
  };

  it.each([saga, stay, quorum, notice, deposits, lobby])(
    "$name holds whichever roles it plays",
    (model) => {
      const servers = model === quorum ? [] : [["hotel"], ["agency", "hotel"]];
      for (const server of [[], ["agency"], ...servers])
        expect(broken(model, { server }), server.join()).toEqual({});
    },
  );

  it.each(["always", "offline"])("catches a client that decides as a peer: %s", (when) => {
    mistake.asPeer = when;
    expect(broken(lobby)).toEqual({});
    expect(broken(lobby, { server: ["agency"] })).toHaveProperty("atomic");
  });

  it("catches a client that completes before the server", () => {
    mistake.skipsHold = true;
    expect(broken(lobby, { server: ["agency"] })).toHaveProperty("atomic");
  });

  it.each(["hotel", "bank"])("refuses the family or unknown role %s", (role) => {
    expect(() => broken(quorum, { server: [role] })).toThrow(`a server cannot play '${role}'`);
  });
});
