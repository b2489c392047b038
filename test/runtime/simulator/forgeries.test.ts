/**
 * Ways to have devices agree on what they do not agree on, each of which once worked: what an action
 * is not given by its type, it does not find, and what it changes, nobody else sees.
 */
import { describe, expect, it } from "vitest";
import { accepted, uncounted } from "../../../dsl/model/action.ts";
import type { AnyAccept, Contribution } from "../../../dsl/model/action.ts";
import { event } from "../../../dsl/model/event.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { anything } from "../../../runtime/schema.ts";
import { runScenario, trialOf } from "../../../runtime/simulator/index.ts";
import type { Report, Scenario } from "../../../runtime/simulator/index.ts";
import { compute, gather, say, scriptOf } from "../scripts.ts";

const calm: Scenario = {
  seed: 1,
  devices: ["alice", "bob", "carol"],
  threshold: 2,
  healed: 0,
  strategy: "in-order",
  network: {},
  faults: [],
};

type Votes = readonly Contribution<{ readonly text: string }>[];
interface Given {
  readonly [name: string]: unknown;
}

/** All say something of their own, agree on it, and then everyone computes. */
function everyone(
  action: (context: never) => unknown,
  given: readonly string[],
  more: { readonly combines?: string; readonly unblinds?: true } = {},
): Promise<Report> {
  const own = ({ self }: { readonly self: string }) => ({ text: self });
  const count = { ...compute("Count", action), given, ...more };
  const steps = [say("All", own), gather("All", "member", "all"), say("Two", own)];
  const script = scriptOf("member", ...steps, gather("Two", "member", 2), count);
  return runScenario(trialOf({ scripts: { member: script } }), calm);
}

const brokenIn = ({ broken }: Report) => broken.map(({ property, what }) => `${property}: ${what}`);
const resultsOf = ({ ends }: Report) => ends.map(({ result }) => result);

describe("what everyone computes", () => {
  it.each<[string, (context: Given) => unknown]>([
    ["an optional parameter", ({ self = "nobody", Two = [] }) => [self, Two]],
    ["in", (context) => ["self" in context, "Two" in context, "entropy" in context]],
    ["a spread", (context) => ({ ...context })],
    ["JSON.stringify", (context) => JSON.stringify(context)],
  ])("finds nothing of one device by %s", async (_, action) => {
    const report = await everyone(action, ["All"]);
    expect(brokenIn(report)).toEqual([]);
    expect(resultsOf(report)).toHaveLength(3);
  });

  it("is given what all agree on, and the session", async () => {
    const report = await everyone((context: Given) => Object.keys(context).toSorted(), ["All"]);
    const names = ["All", "idempotencyKey", "params", "participants", "session"];
    expect(resultsOf(report)).toEqual([names, names, names]);
  });

  it("differs where it is computed from what each device has, and that is found", async () => {
    const report = await everyone(({ self }: Given) => self, [], {
      combines: "Two",
      unblinds: true,
    });
    expect(brokenIn(report)).toContain(
      'agreement: alice and bob differ in their result: "alice", and "bob"',
    );
  });
});

describe("what everyone combines", () => {
  const more = { combines: "Two" };

  it("is the same from every quorum, or that is found", async () => {
    const heard = ({ Two }: { readonly Two: Votes }) => Two.map(({ author }) => author).join(" ");
    expect(brokenIn(await everyone(heard, [], more))).toContain(
      "quorums: two quorums of Two give different values of Count",
    );
    const size = ({ Two }: { readonly Two: Votes }) => Two.length;
    const report = await everyone(size, [], more);
    expect(brokenIn(report)).toEqual([]);
    expect(resultsOf(report)).toEqual([2, 2, 2]);
  });

  /** Five members vote, and everyone combines two votes. */
  async function combining(action: (authors: string) => unknown, accept?: AnyAccept) {
    const own = ({ self }: { readonly self: string }) => ({ text: self });
    const combine = ({ Two }: { readonly Two: Votes }) =>
      action(Two.map(({ author }) => author).join());
    const count = { ...compute("Count", combine), given: [], ...more };
    const member = scriptOf("member", say("Two", own), gather("Two", "member", 2, accept), count);
    const devices = [...calm.devices, "dave", "erin"];
    return brokenIn(await runScenario({ scripts: { member } }, { ...calm, devices }));
  }

  it.each(["bob,dave", "carol,erin", "dave,erin"])("is tried with the quorum %s", async (odd) => {
    expect(await combining((authors) => authors === odd)).toEqual([
      "quorums: two quorums of Two give different values of Count",
    ]);
  });

  it("must not throw for another quorum", async () => {
    const action = (authors: string): unknown => authors !== "dave,erin" || JSON.parse("");
    expect(await combining(action)).toEqual([
      "quorums: Count throws for the quorum dave, erin of Two",
    ]);
  });

  it("is not tried with contributions that do not count", async () => {
    const accept = ({ text }: { readonly text: string }) =>
      text === "erin" ? uncounted : accepted;
    expect(await combining((authors) => authors.includes("erin"), accept)).toEqual([]);
  });
});

describe("what an action changes", () => {
  const key = () => ({ bytes: Uint8Array.of(1, 2), list: [{ n: 1 }] });

  async function after(spoil: (made: ReturnType<typeof key>) => void): Promise<readonly unknown[]> {
    const spoiling = compute("Spoil", ({ Key }: { readonly Key: ReturnType<typeof key> }) => {
      try {
        spoil(Key);
      } catch (error) {
        if (!(error instanceof TypeError)) throw error;
      }
      return 1;
    });
    const read = compute("Read", ({ Key }: { readonly Key: unknown }) => Key);
    const script = scriptOf("member", compute("Key", key), spoiling, read);
    return resultsOf(await runScenario(trialOf({ scripts: { member: script } }), calm));
  }

  it.each<[string, (made: ReturnType<typeof key>) => void]>([
    ["bytes", ({ bytes }) => void bytes.fill(0)],
    ["a list", ({ list }) => void list.push({ n: 2 })],
    ["something in a list", ({ list }) => list.forEach((each) => (each.n = 2))],
  ])("of %s, no other action sees", async (_, spoil) => {
    expect(await after(spoil)).toEqual([key()]);
  });

  it("after it has returned it, changes no fact and no event", async () => {
    const Raw = event("Raw", anything(), "device");
    const kept: Uint8Array[] = [];
    const tell = () => {
      const bytes = Uint8Array.of(1);
      kept.push(bytes);
      return { bytes };
    };
    const later = compute("Later", () => kept.forEach((bytes) => bytes.fill(9)));
    const all = { ...gather("Tell", "member", "all"), event: Raw } as ScriptNode;
    const read = compute("Read", ({ Tell }: { readonly Tell: readonly Contribution<unknown>[] }) =>
      Tell.map(({ payload }) => payload),
    );
    const script = scriptOf("member", say("Tell", tell, Raw), all, later, read);
    const report = await runScenario(trialOf({ scripts: { member: script } }), calm);
    expect(brokenIn(report)).toEqual([]);
    const told = { bytes: Uint8Array.of(1) };
    expect(resultsOf(report)).toEqual(Array.from({ length: 3 }, () => [told, told, told]));
  });
});
