/** What can come between devices that derive a key: time, restless members, and events out of place. */
import { describe, expect, it } from "vitest";
import { accepted } from "../../../dsl/index.ts";
import { aboutKey, dkdProtocol, dkdScripts } from "../../../protocols/index.ts";
import { RecordDkdCommitment, RevealDkdPoint } from "../../../protocols/dkd/events.ts";
import type { BlindedInput } from "../../../protocols/index.ts";
import { publicPackageOf } from "../../../protocols/shared-key.ts";
import { dealTrialKey } from "../../../protocols/trial-dealer.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { scalars } from "../../../runtime/crypto/ristretto.ts";
import { commitmentsTo, drawPolynomial, shareAt } from "../../../runtime/crypto/secret-sharing.ts";
import { openSession } from "../../../runtime/index.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { write } from "../../runtime/forge.ts";
import { errorOf, found, outcomeOf, stageOf, untilOver } from "../../runtime/stage.ts";
import type { Ending, Stage } from "../../runtime/stage.ts";
import {
  dealShares,
  derive,
  deriveAll,
  dkdSession,
  keyOf,
  referenceKey,
  request,
  undivided,
} from "../fleet.ts";
import type { Changes } from "../fleet.ts";
import { lying, silentAt } from "../lying.ts";
import { changeMembers } from "../members.ts";

const { participant } = dkdScripts;
const names = ["alice", "bob", "carol"];
const shares = dealShares(2, 3);
const reference = referenceKey(shares);

/** Two of three derive; bob does as told. */
async function withBob(bob: Changes | ((stage: Stage) => Changes), of = shares) {
  const stage = stageOf(3);
  const session = dkdSession(stage, of, names);
  const changes = typeof bob === "function" ? bob(stage) : bob;
  const running = names.map((device) =>
    derive(stage, session, of, device, device === "bob" ? changes : {}),
  );
  await untilOver(stage);
  const [alice, his, carol] = await Promise.all(running);
  return { stage, session, bob: found(his), others: [found(alice), found(carol)] };
}

function expectKey(endings: readonly Ending[], blamed: readonly object[] = []): void {
  for (const ending of endings) {
    expect(keyOf(ending)).toEqual(reference);
    expect(outcomeOf(ending).blamed).toMatchObject(blamed);
  }
}

/** Lets time pass though somebody is at work. */
async function passing(stage: Stage, epochs: number): Promise<void> {
  for (let turn = 1; turn <= epochs * 50; turn += 1) {
    await new Promise((resolve) => setImmediate(resolve));
    if (turn % 50 === 0) stage.clock.advance(1);
  }
}

describe("a commitment", () => {
  it("that comes late gives no key in this session: its device is told, without blame", async () => {
    const stage = stageOf(3);
    const session = dkdSession(stage, shares, names);
    const approve = () =>
      new Promise<typeof accepted>((resolve) => stage.clock.at(15, () => resolve(accepted)));
    const early = ["alice", "bob"].map((device) =>
      derive(stage, session, shares, device, { inputs: { approve } }),
    );
    await passing(stage, 12);
    const carol = derive(stage, session, shares, "carol");
    await passing(stage, 10);
    expectKey(await Promise.all(early));
    expect(errorOf(await carol)).toMatchObject({
      code: "Aborted",
      where: { step: "Reveal" },
      blamed: [],
      todo: "Check what the session has already done before you repeat it",
    });
  });

  it("without a reveal, where all are needed, ends the session and names who was silent", async () => {
    const mute = { scripts: { participant: silentAt(participant, "Reveal") } };
    const { others } = await withBob(mute, dealShares(3, 3));
    for (const ending of others)
      expect(errorOf(ending)).toMatchObject({ code: "Timeout", missing: ["bob"], blamed: [] });
  });

  it("made twice is proof against its author", async () => {
    const stage = stageOf(3);
    const session = dkdSession(stage, shares, names);
    const [ledger, bob] = [stage.ledger("bob"), stage.device("bob")];
    const [element, proof] = [new Uint8Array(32), new Uint8Array(64)];
    const two = [1, 2].map((each) => {
      const input = { name: new Uint8Array(16).fill(each), element, proof };
      return write(ledger, bob, session, "Commit", RecordDkdCommitment, input).hash;
    });
    const others = ["alice", "carol"].map((device) => derive(stage, session, shares, device));
    await untilOver(stage);
    const blame = { device: "bob", reason: "Equivocation", evidence: two.toSorted() };
    expectKey(await Promise.all(others), [blame]);
  });
});

describe("a reveal", () => {
  it("without a commitment helps the others, and gives its author nothing", async () => {
    const mute = { scripts: { participant: silentAt(participant, "Commit") } };
    const { bob, others } = await withBob(mute);
    expectKey(others);
    expect(errorOf(bob)).toMatchObject({ code: "Aborted", where: { step: "Reveal" } });
  });

  it("before the inputs are there is out of order, and its author to blame", async () => {
    const { others } = await withBob((stage) => {
      const hasty = lying(participant, "Commit", (own: BlindedInput) => {
        const session = dkdSession(stage, shares, names);
        const nothing = { evaluations: [], proof: new Uint8Array(64) };
        const [ledger, bob] = [stage.ledger("bob"), stage.device("bob")];
        write(ledger, bob, session, "Reveal", RevealDkdPoint, nothing);
        return own;
      });
      return { scripts: { participant: hasty } };
    });
    for (const ending of others) {
      expect(keyOf(ending)).toEqual(reference);
      expect(new Set(outcomeOf(ending).blamed.map(({ device }) => device))).toEqual(
        new Set(["bob"]),
      );
    }
  });
});

it("a session that runs out of time in the midst of the reveals ends then, and nobody helps later", async () => {
  const stage = stageOf(3);
  const { params, participants, sealingKeys } = dkdSession(stage, shares, names);
  const about = { params, participants, sealingKeys, nonce: new Uint8Array(16), expires: 12 };
  const session = openSession({ roster: stage.roster, script: dkdScripts.coordinator, ...about });
  // Alice has revealed; bob has not, and carol is off.
  const mute = { scripts: { participant: silentAt(participant, "Reveal") } };
  const both = [
    derive(stage, session, shares, "alice"),
    derive(stage, session, shares, "bob", mute),
  ];
  await untilOver(stage);
  const timeout = { code: "Timeout", what: "the session expired at epoch 12", blamed: [] };
  for (const ending of await Promise.all(both)) expect(errorOf(ending)).toMatchObject(timeout);
  expect(stage.clock.epoch()).toBe(12);
  const carol = derive(stage, session, shares, "carol");
  await untilOver(stage);
  expect(errorOf(await carol)).toMatchObject(timeout);
  const reveals = stage.ledger("alice").events({ session: session.id, step: "Reveal" });
  expect(reveals.map(({ author }) => author)).toEqual(["alice"]);
});

it("a device that is removed in the midst of the session gets no key", async () => {
  const stage = stageOf(3);
  const session = dkdSession(stage, shares, names);
  const ledger = stage.ledger("alice");
  /** Whoever is asked first has bob removed, and approves. */
  const approve = () => {
    if (ledger.state.constitution.height === 0) changeMembers(ledger, { remove: ["bob"] });
    return accepted;
  };
  const running = names.map((device) =>
    derive(stage, session, shares, device, { inputs: { approve } }),
  );
  await untilOver(stage);
  const [alice, his, carol] = await Promise.all(running);
  expectKey([found(alice), found(carol)]);
  expect(errorOf(his).code).toBe("NotAdmitted");
  const [commit] = ledger.events({ session: session.id, step: "Commit", authors: ["bob"] });
  const reveals = ledger.events({ session: session.id, step: "Reveal" });
  expect(reveals).toHaveLength(2);
  const { element } = found(commit).payload as BlindedInput;
  const used = reveals.flatMap(({ payload }) =>
    (payload as RevealDkdPoint).evaluations.map(({ blinded }) => blinded),
  );
  expect(used).not.toContainEqual(element);
});

it("other devices with another threshold derive the same, once the key is shared anew among them", async () => {
  const polynomial = drawPolynomial(
    3,
    seededEntropy("shared anew"),
    scalars.fromBytes(undivided(shares)),
  );
  const members = ["alice", "bob", "carol", "dave", "erin"];
  const about = { account: "the account", keyset: "trial", members };
  const publicPackage = publicPackageOf(about, commitmentsTo(polynomial));
  const anew = members.map((_, at) => ({ secret: shareAt(polynomial, at + 1), publicPackage }));
  const stage = stageOf(5);
  const devices = ["carol", "dave", "erin"];
  const endings = await deriveAll(stage, dkdSession(stage, anew, devices), anew, devices);
  expectKey(endings);
});

it.each([
  [1, 1],
  [1, 2],
  [5, 7],
])("any %i of %i devices derive", async (threshold, size) => {
  const members = Array.from({ length: size }, (_, at) => `device-${at + 1}`);
  const about = { account: "the account", members, threshold };
  const key = dealTrialKey(about, seededEntropy("sizes", `${size}`));
  const devices = members.slice(-threshold);
  const { result, blamed } = await fleet(...members).play(dkdProtocol, {
    participants: { coordinator: found(devices[0]), participant: devices },
    params: aboutKey(key.publicPackage),
    inputs: (id) => ({ key: key.shareOf(id), approve: () => accepted, request }),
  });
  expect(result).toEqual(referenceKey(members.map(key.shareOf)));
  expect(blamed).toEqual([]);
});
