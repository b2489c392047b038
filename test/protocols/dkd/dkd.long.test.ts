/** DKD among honest devices: one key, whoever takes part, and nowhere but on the devices. */
import { afterEach, describe, expect, it, vi } from "vitest";
import { accepted, rejected } from "../../../dsl/index.ts";
import { dkdScripts } from "../../../protocols/index.ts";
import type { Derivation } from "../../../protocols/index.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { DeviceAgent, MemoryLedger } from "../../../runtime/index.ts";
import { deliver } from "../../runtime/forge.ts";
import {
  deviceNames,
  errorOf,
  found,
  outcomeOf,
  stageOf,
  untilOver,
  makeDevice,
} from "../../runtime/stage.ts";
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
import { leaksOf } from "../leaks.ts";
import { sized } from "../../seed.ts";

const shares = dealShares(3, 5);
const everyone: readonly string[] = deviceNames.slice(0, 5);
const three = everyone.slice(0, 3);

function subsets(items: readonly string[], size: number): readonly (readonly string[])[] {
  if (size === 0) return [[]];
  return items.flatMap((item, index) =>
    subsets(items.slice(index + 1), size - 1).map((rest) => [item, ...rest]),
  );
}

const reference = referenceKey(shares);

/** The same key, as that of another account. */
const ofAccount = (account: string) =>
  shares.map((share) => ({ ...share, publicPackage: { ...share.publicPackage, account } }));

async function keysOf(devices: readonly string[], asked = request, nonce = 0) {
  const stage = stageOf(5);
  const session = dkdSession(stage, shares, devices, {}, nonce);
  const endings = await deriveAll(stage, session, shares, devices, { inputs: { request: asked } });
  return { session, keys: endings.map(keyOf), stage, endings };
}

describe("the key", () => {
  it("is that of the undivided key on every device, for each three of five", async () => {
    const quorums = subsets(everyone, 3);
    expect(quorums).toHaveLength(10);
    for (const quorum of sized(quorums.slice(4, 7), quorums)) {
      const { keys, endings } = await keysOf(quorum);
      expect(keys, quorum.join()).toEqual([reference, reference, reference]);
      for (const ending of endings) expect(outcomeOf(ending).blamed).toEqual([]);
    }
  });

  it("is the same with more devices, another coordinator and another nonce", async () => {
    const { keys } = await keysOf(everyone.toReversed(), request, 1);
    expect(keys).toEqual(Array(5).fill(reference));
  });

  it("is another for another context, application, account or key", async () => {
    const asked = [
      request,
      { ...request, context: "outbox" },
      { ...request, application: "chat" },
      { application: "maili", context: request.context.slice(1) },
    ];
    const keys = await Promise.all(asked.map(async (each) => (await keysOf(three, each)).keys[0]));
    expect(keys).toEqual(asked.map((each) => referenceKey(shares, each)));
    const others = [dealShares(3, 5, "another key"), ofAccount("another account")];
    keys.push(...others.map((each) => referenceKey(each)));
    expect(new Set(keys.map((each) => toHex(found(each).publicKey))).size).toBe(6);
  });

  it("comes out of agents, too", async () => {
    const stage = stageOf(5);
    const session = dkdSession(stage, shares, three);
    const outcomes = await Promise.all(
      three.map((id, index) => {
        const device = stage.device(id);
        const agent = new DeviceAgent({ device, ledger: stage.ledger(id), time: stage.clock });
        const inputs = { key: found(shares[index]), approve: () => accepted, request };
        return agent.run(session, dkdScripts, inputs);
      }),
    );
    const results = outcomes.flatMap((roles) => Object.values(roles).map(({ result }) => result));
    expect(results).toEqual(Array(4).fill(reference));
  });
});

describe("silent devices", () => {
  it("have no key, and cost the others no more than the time to wait for their inputs", async () => {
    const stage = stageOf(5);
    const session = dkdSession(stage, shares, everyone);
    const endings = deriveAll(stage, session, shares, ["alice", "carol", "erin"]);
    await untilOver(stage);
    expect((await endings).map(keyOf)).toEqual([reference, reference, reference]);
    for (const ending of await endings) expect(outcomeOf(ending).blamed).toEqual([]);
    const finalized = stage.ledger("alice").events({ session: session.id, step: "Finalize" });
    expect(finalized.map(({ epoch }) => epoch)).toEqual([10]);
  });

  it("are named when too few are left", async () => {
    const stage = stageOf(5);
    const session = dkdSession(stage, shares, everyone);
    const endings = deriveAll(stage, session, shares, ["alice", "bob"]);
    await untilOver(stage);
    for (const ending of await endings) {
      const error = errorOf(ending);
      expect(error).toMatchObject({ code: "Timeout", blamed: [], where: { step: "Reveal" } });
      expect(error.what).toBe(
        "2 of 3 events arrived by epoch 40; not heard from: carol, dave, erin",
      );
    }
  });

  it("among them the coordinator, are named too", async () => {
    const stage = stageOf(5);
    const session = dkdSession(stage, shares, everyone);
    const endings = deriveAll(stage, session, shares, ["bob", "carol", "dave"]);
    await untilOver(stage);
    for (const ending of await endings) {
      expect(errorOf(ending).what).toBe("0 of 1 events arrived by epoch 10; not heard from: alice");
    }
  });

  it("are not waited for at all by a session of fewer than the threshold", async () => {
    const stage = stageOf(5);
    const session = dkdSession(stage, shares, ["alice", "bob"]);
    const endings = await deriveAll(stage, session, shares, ["alice", "bob"]);
    expect(errorOf(endings[0])).toMatchObject({
      code: "Infeasible",
      what: "atLeast is 3 (from the parameter 'threshold')",
    });
    expect(stage.clock.epoch()).toBe(0);
  });
});

describe("a device's policy", () => {
  it("is shown what the key is for, and who will have it, before the share is used", async () => {
    const stage = stageOf(5);
    const session = dkdSession(stage, shares, three);
    const shown: Derivation[] = [];
    const approve = (derivation: Derivation) => {
      shown.push(derivation);
      expect(
        stage.ledger("bob").events({ session: session.id, authors: ["bob"], step: "Reveal" }),
      ).toEqual([]);
      return accepted;
    };
    await Promise.all([
      derive(stage, session, shares, "bob", { inputs: { approve } }),
      ...["alice", "carol"].map((device) => derive(stage, session, shares, device)),
    ]);
    const { id } = session;
    expect(shown).toEqual([
      { ...request, coordinator: "alice", devices: three, session: id, epoch: 0 },
    ]);
  });

  it("can refuse: the device leaves without using its share, and the others are enough", async () => {
    const stage = stageOf(5);
    const session = dkdSession(stage, shares, [...three, "dave"]);
    const approve = () => rejected("Unknown", "the bank is not mine");
    const [bob, ...others] = await Promise.all([
      derive(stage, session, shares, "bob", { inputs: { approve } }),
      ...["alice", "carol", "dave"].map((device) => derive(stage, session, shares, device)),
    ]);
    expect(errorOf(bob)).toMatchObject({ code: "Rejected", where: { step: "Approve" } });
    expect(others.map(keyOf)).toEqual([reference, reference, reference]);
    for (const ending of others) expect(outcomeOf(ending).blamed).toEqual([]);
    const reveals = stage.ledger("bob").events({ session: session.id, step: "Reveal" });
    expect(reveals.map(({ author }) => author)).not.toContain("bob");
  });
});

describe("a device that runs again", () => {
  afterEach(() => void vi.restoreAllMocks());

  it("after the end, writes nothing more and has the same key", async () => {
    const { stage, session, keys } = await keysOf(everyone);
    const before = stage.ledger("alice").events({ session: session.id });
    const again = await deriveAll(stage, session, shares, everyone);
    expect(again.map(keyOf)).toEqual(keys);
    expect(stage.ledger("alice").events({ session: session.id })).toEqual(before);
  });

  it("after a kill at any of its instructions, reveals what it committed to", async () => {
    // It is killed before it has erased anything.
    for (const id of three) vi.spyOn(makeDevice(id).erasable, "erase").mockReturnValue(undefined);
    const { stage, session, keys } = await keysOf(three);
    const events = stage.ledger("alice").events({ session: session.id });
    for (const cut of [1, 3, 5, 8, 10]) {
      const ledger = new MemoryLedger(stage.roster);
      const offers = stage.ledger("alice").events({ session: stage.roster.account });
      for (const { bytes } of [...offers, ...events.slice(0, cut)]) ledger.append(bytes);
      const endings = await Promise.all(
        three.map((device) => derive(stage, session, shares, device, { ledger })),
      );
      expect(endings.map(keyOf)).toEqual(keys);
      expect(endings.flatMap((ending) => outcomeOf(ending).blamed)).toEqual([]);
      // Both runs together are still one: nothing was said in two ways.
      deliver(stage.ledger("alice"), ledger, session);
      for (const { author, step } of events) {
        const slot = { session: session.id, step, iteration: 0, author };
        expect(ledger.equivocation(slot), `${cut} ${step} ${author}`).toEqual([]);
      }
    }
  });
});

describe("secrets", () => {
  it("are on no ledger and in no notice, nor is what the key is for", async () => {
    const { stage, session, keys } = await keysOf(everyone);
    const events = stage.ledger("alice").events({ session: session.id });
    const bytesOf = (text: string) => new TextEncoder().encode(text);
    const secrets = {
      key: found(keys[0]).secretKey,
      publicKey: found(keys[0]).publicKey,
      checkValue: found(keys[0]).checkValue,
      context: bytesOf(request.context),
      undivided: undivided(shares),
      ...Object.fromEntries(shares.map(({ secret }, index) => [`share ${index}`, secret])),
      ...Object.fromEntries(
        stage.devices.map(({ id, signing }) => [`signing ${id}`, signing.secretKey]),
      ),
    };
    const places = [...events.map(({ bytes }) => bytes), ...stage.notices];
    expect(leaksOf(places, secrets)).toEqual([]);
    // The search does find what is there.
    expect(leaksOf(places, { type: bytesOf("InitiateDkdSession") })).toEqual(["type"]);
    expect(leaksOf([{ text: `is ${toHex(secrets.key)}` }], secrets)).toEqual(["key"]);
  });

  it("stay out of the messages of errors", async () => {
    const stage = stageOf(5);
    const session = dkdSession(stage, shares, everyone);
    const endings = deriveAll(stage, session, shares, ["alice", "bob"]);
    await untilOver(stage);
    const errors = (await endings).map(errorOf);
    const secrets = Object.fromEntries(shares.map(({ secret }, index) => [`${index}`, secret]));
    expect(
      leaksOf(
        errors.map(({ message }) => message),
        secrets,
      ),
    ).toEqual([]);
  });
});
