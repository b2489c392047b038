/** DKD with one participant that cheats: it is named, and three honest devices get their key. */
import { ristretto255 } from "@noble/curves/ed25519.js";
import { describe, expect, it } from "vitest";
import { accepted } from "../../../dsl/index.ts";
import type { PayloadOf } from "../../../dsl/index.ts";
import { commit, reveal } from "../../../protocols/dkd/actions/participant.ts";
import type { Described } from "../../../protocols/dkd/context.ts";
import { dkdScripts } from "../../../protocols/index.ts";
import { RevealDkdPoint } from "../../../protocols/dkd/events.ts";
import type { BlindedInput } from "../../../protocols/index.ts";
import type { Ledger, Session } from "../../../runtime/index.ts";
import { forge, write } from "../../runtime/forge.ts";
import { errorOf, found, makeDevice, outcomeOf, stageOf, untilOver } from "../../runtime/stage.ts";
import type { Stage } from "../../runtime/stage.ts";
import { dealShares, derive, dkdSession, keyOf, referenceKey } from "../fleet.ts";
import type { Changes } from "../fleet.ts";
import { lying, silentAt } from "../lying.ts";

type Reveal = PayloadOf<typeof RevealDkdPoint>;

const { participant } = dkdScripts;
const shares = dealShares(3, 5);
type Revealing = Parameters<typeof reveal>[0];

const reference = referenceKey(shares);
const honest = ["alice", "carol", "dave"];

/** Alice, carol and dave are honest; bob is as told; erin is of the account, not of the session. */
function scene() {
  const stage = stageOf(5);
  const session = dkdSession(stage, shares, ["alice", "bob", "carol", "dave"]);
  return { stage, session };
}

/** Bob goes first, so that what he says is there when the others look. */
async function run(
  { stage, session }: ReturnType<typeof scene>,
  bob?: Changes,
  others: Changes = {},
) {
  if (bob !== undefined) void derive(stage, session, shares, "bob", bob);
  const endings = honest.map((device) => derive(stage, session, shares, device, others));
  await untilOver(stage);
  return Promise.all(endings);
}

/** Three would do without bob: so they wait until he has said what he has to say. */
async function revealOf(stage: Stage, session: Session, author: string): Promise<void> {
  const filter = { session: session.id, step: "Reveal", authors: [author] };
  while (stage.ledger(author).events(filter).length === 0) {
    await new Promise((resolve) => setImmediate(resolve));
  }
}

function hashOf(ledger: Ledger, session: Session, step: string, author = "bob"): string {
  return found(ledger.events({ session: session.id, step, authors: [author] })[0]).hash;
}

/** Bob says something else of each input than what his share makes of it. */
const revealing = (change: (each: Reveal["evaluations"][number]) => object): Changes => ({
  scripts: {
    participant: lying(participant, "Reveal", ({ evaluations, proof }: Reveal) => ({
      evaluations: evaluations.map((each) => ({ ...each, ...change(each) })),
      proof,
    })),
  },
});

const { BASE } = ristretto255.Point;
const elsewhere = BASE.multiply(7n).toBytes();
const notCanonical = new Uint8Array(32).fill(255);

it("a device with a damaged share does not count its own evaluation", async () => {
  const { stage, session } = scene();
  const key = { ...found(shares[1]), secret: found(shares[4]).secret };
  const bob = derive(stage, session, shares, "bob", { inputs: { key } });
  const approve = () => revealOf(stage, session, "bob").then(() => accepted);
  await run({ stage, session }, undefined, { inputs: { approve } });
  expect(keyOf(await bob)).toEqual(reference);
  expect(outcomeOf(await bob).blamed).toMatchObject([{ device: "bob", reason: "BadProof" }]);
});

describe("a participant that cheats is blamed by all, and the others get the key", () => {
  it.each<[string, string, string, Changes]>([
    ["another element", "Reveal", "BadProof", revealing(() => ({ element: elsewhere }))],
    ["the identity", "Reveal", "BadProof", revealing(() => ({ element: new Uint8Array(32) }))],
    ["what is no element", "Reveal", "BadProof", revealing(() => ({ element: notCanonical }))],
    ["of another input", "Reveal", "BadProof", revealing(() => ({ blinded: elsewhere }))],
    [
      "too short an element",
      "Reveal",
      "MalformedPayload",
      revealing(() => ({ element: new Uint8Array(31) })),
    ],
    [
      "a proof of zeros",
      "Reveal",
      "BadProof",
      {
        scripts: {
          participant: lying(participant, "Reveal", (own: Reveal) => ({
            ...own,
            proof: new Uint8Array(64),
          })),
        },
      },
    ],
    [
      "what another key share makes of it",
      "Reveal",
      "BadProof",
      { inputs: { key: { ...found(shares[1]), secret: found(shares[4]).secret } } },
    ],
    [
      "too much at its commitment",
      "Commit",
      "MalformedPayload",
      {
        scripts: {
          participant: lying(participant, "Commit", (own: BlindedInput) => ({ ...own, x: 1 })),
        },
      },
    ],
  ])("for %s", async (_, step, reason, bob) => {
    const { stage, session } = scene();
    const approve = async () => {
      await revealOf(stage, session, "bob");
      return accepted;
    };
    const endings = await run({ stage, session }, bob, { inputs: { approve } });
    const evidence = [hashOf(stage.ledger("bob"), session, step)];
    for (const ending of endings) {
      expect(keyOf(ending)).toEqual(reference);
      expect(outcomeOf(ending).blamed).toContainEqual({ device: "bob", reason, evidence });
      expect(new Set(outcomeOf(ending).blamed.map(({ device }) => device))).toEqual(
        new Set(["bob"]),
      );
    }
    expect(stage.clock.epoch()).toBe(0);
  });
});

describe("a participant that wants a key that nobody approved of", () => {
  const bank = { application: "bank", context: "vault" };
  const other = (context: Described) =>
    commit({ ...context, Describe: { ...context.Describe, ...bank } });

  it.each<[string, (own: BlindedInput, context: Described) => BlindedInput]>([
    ["blinds another input, with its proof", (_, context) => other(context)],
    [
      "with the proof of the session's",
      (own, context) => ({ ...other(context), proof: own.proof }),
    ],
    ["wants its share used at a point of its choice", (own) => ({ ...own, element: elsewhere })],
  ])("%s: no share is used for it", async (_, lie) => {
    const { stage, session } = scene();
    const greedy = lying(participant, "Commit", lie);
    const bob = derive(stage, session, shares, "bob", { scripts: { participant: greedy } });
    const endings = await run({ stage, session });
    expect(endings.map(keyOf)).toEqual([reference, reference, reference]);
    for (const ending of endings) expect(outcomeOf(ending).blamed).toEqual([]);
    const wanted = stage.ledger("bob").events({ session: session.id, step: "Commit" });
    const { element } = found(wanted.find(({ author }) => author === "bob"))
      .payload as BlindedInput;
    const reveals = stage.ledger("bob").events({ session: session.id, step: "Reveal" });
    const used = reveals
      .filter(({ author }) => author !== "bob")
      .flatMap(({ payload }) => (payload as Reveal).evaluations.map(({ blinded }) => blinded));
    expect(used.length).toBeGreaterThanOrEqual(3 * 4);
    expect(used).not.toContainEqual(element);
    errorOf(await bob);
  });
});

describe("a participant that copies", () => {
  it("another's valid reveal is blamed by all, and the others get the key", async () => {
    const { stage, session } = scene();
    const copying = lying(participant, "Reveal", async () => {
      await revealOf(stage, session, "carol");
      const filter = { session: session.id, step: "Reveal", authors: ["carol"] };
      return found(stage.ledger("carol").events(filter)[0]).payload;
    });
    void derive(stage, session, shares, "bob", { scripts: { participant: copying } });
    const approve = () => revealOf(stage, session, "bob").then(() => accepted);
    const endings = honest.map((device) =>
      derive(stage, session, shares, device, device === "carol" ? {} : { inputs: { approve } }),
    );
    await untilOver(stage);
    const evidence = [hashOf(stage.ledger("bob"), session, "Reveal")];
    for (const ending of await Promise.all(endings)) {
      expect(keyOf(ending)).toEqual(reference);
      expect(outcomeOf(ending).blamed).toEqual([{ device: "bob", reason: "BadProof", evidence }]);
    }
  });

  it("another's blinded input and proof has no share used for it", async () => {
    const { stage, session } = scene();
    const copying = lying(participant, "Commit", (_, { Initiate }: Described) => Initiate);
    const endings = await run({ stage, session }, { scripts: { participant: copying } });
    expect(endings.map(keyOf)).toEqual([reference, reference, reference]);
    const filter = { session: session.id, step: "Reveal", authors: honest };
    const reveals = stage.ledger("alice").events(filter);
    // The coordinator's input, and one of each honest participant.
    expect(reveals.map(({ payload }) => (payload as Reveal).evaluations.length)).toEqual([4, 4, 4]);
  });
});

describe("a participant that leaves somebody out", () => {
  it("is not counted by that one, who goes on with the others", async () => {
    const { stage, session } = scene();
    const alone = lying(participant, "Reveal", (_: Reveal, context: Revealing) =>
      reveal({ ...context, Approve: context.Approve.slice(0, 1) }),
    );
    const endings = await run({ stage, session }, { scripts: { participant: alone } });
    expect(endings.map(keyOf)).toEqual([reference, reference, reference]);
    for (const ending of endings) expect(outcomeOf(ending).blamed).toEqual([]);
  });

  it("or is silent once it has committed, costs nothing", async () => {
    const { stage, session } = scene();
    const mute = { scripts: { participant: silentAt(participant, "Reveal") } };
    const endings = await run({ stage, session }, mute);
    expect(endings.map(keyOf)).toEqual([reference, reference, reference]);
    expect(stage.clock.epoch()).toBe(0);
  });
});

describe("a share that does not belong", () => {
  const payload: Reveal = { evaluations: [], proof: new Uint8Array(64) };

  it("of a device outside the roster is quarantined, and nobody waits for it or blames it", async () => {
    const { stage, session } = scene();
    const mallory = makeDevice("mallory");
    const { bytes } = forge(mallory, session, "Reveal", RevealDkdPoint, payload);
    const ledger = stage.ledger("alice");
    expect(ledger.append(bytes)).toEqual({ status: "quarantined", reason: "UnknownAuthor" });
    for (const ending of await run({ stage, session })) {
      expect(keyOf(ending)).toEqual(reference);
      expect(outcomeOf(ending).blamed).toEqual([]);
    }
    expect(ledger.quarantined()).toMatchObject([{ reason: "UnknownAuthor", detail: "mallory" }]);
  });

  it("in another device's name is quarantined", () => {
    const { stage, session } = scene();
    const carol = { ...makeDevice("mallory"), id: "carol" };
    const { bytes } = forge(carol, session, "Reveal", RevealDkdPoint, payload);
    expect(stage.ledger("alice").append(bytes)).toMatchObject({ reason: "BadSignature" });
  });

  it("of a device of the account that is not in the session is refused and blamed", async () => {
    const { stage, session } = scene();
    const erin = stage.device("erin");
    const { hash } = write(stage.ledger("erin"), erin, session, "Reveal", RevealDkdPoint, payload);
    for (const ending of await run({ stage, session })) {
      expect(keyOf(ending)).toEqual(reference);
      expect(outcomeOf(ending).blamed).toEqual([
        { device: "erin", reason: "NotInRole", evidence: [hash] },
      ]);
    }
  });

  it("of another session is not looked at", async () => {
    const { stage, session } = scene();
    const other = dkdSession(stage, shares, ["alice", "bob", "carol", "dave"], {}, 1);
    write(stage.ledger("bob"), stage.device("bob"), other, "Reveal", RevealDkdPoint, payload);
    for (const ending of await run({ stage, session }))
      expect(outcomeOf(ending).blamed).toEqual([]);
  });
});
