/** Attacks on an account that went through before its devices voted. Random ones are in `lives.test.ts`. */
import { expect, test } from "vitest";
import { amendConstitution } from "../../../runtime/account/amendment.ts";
import { plainConstitution } from "../../../runtime/account/constitution.ts";
import type { Constitution } from "../../../runtime/account/constitution.ts";
import { heightKey } from "../../../runtime/crypto/voting-key.ts";
import type { ErasableSecrets } from "../../../runtime/event/erasable.ts";
import { signEvent } from "../../../runtime/event/envelope.ts";
import { factEvent, voteEvent } from "../../../runtime/membership/propose.ts";
import { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import { VotingMemory } from "../../../runtime/membership/voting-memory.ts";
import { found } from "../stage.ts";
import { Phone, accountOf, quiet } from "./phones.ts";

/** What a phone kept when it was stolen. */
async function votingOf(erasable: ErasableSecrets) {
  return found(await new VotingMemory(erasable).load()).secret;
}

/** Everything that somebody with these phones can vote for to get in, under each constitution there ever was. */
async function votesOf(thieves: readonly Phone[], past: readonly Constitution[]) {
  const votes: Uint8Array[] = [];
  const mallory = await new Phone("mallory").member(0);
  for (const on of past) {
    const evil = amendConstitution(on, { add: [mallory] }, () => []);
    const ledger = new MemoryLedger({
      account: found(past[0]).hash,
      constitution: on,
      earlier: [],
    });
    for (const { id, device } of thieves) {
      const voting = await votingOf(device.erasable);
      if (voting.height > on.height || !on.voters.some((voter) => voter.id === id)) continue;
      const payload = { constitution: plainConstitution(evil) };
      votes.push(voteEvent(ledger, { id, voting }, "AdoptConstitution", payload, 0).bytes);
    }
  }
  return votes;
}

function historyOf({ ledger }: Phone): readonly Constitution[] {
  const past: Constitution[] = [];
  for (let at: Constitution | undefined = ledger.state.constitution; at !== undefined;) {
    past.unshift(at);
    at = at.previous === undefined ? undefined : ledger.state.past(at.previous);
  }
  return past;
}

test("those who founded the account and were removed change nothing any more", async () => {
  const phones = await accountOf("alice", "bob", "carol", "dave", "erin");
  await quiet(phones);
  const [alice, bob, carol, dave, erin] = phones;
  for (const gone of [alice, bob]) {
    // It is off, and knows of nothing that comes.
    for (const other of phones) other.part(gone);
    await carol.keeper.change({ remove: [gone.id] });
    await quiet([carol, dave, erin]);
  }
  const before = carol.ledger.state.constitution;
  expect(before.devices.map(({ id }) => id)).toEqual(["carol", "dave", "erin"]);
  const votes = await votesOf([alice, bob], historyOf(carol));
  // Each still has a vote where it was removed, and nowhere before.
  expect(votes.length).toBeLessThanOrEqual(3);
  for (const bytes of votes) carol.ledger.append(bytes);
  expect(carol.ledger.state.constitution).toBe(before);
});

test("what a device signed for something else is no vote", async () => {
  const [alice] = await accountOf("alice");
  const { ledger, device } = alice;
  const on = ledger.state.constitution;
  const evil = amendConstitution(on, { add: [await new Phone("mallory").member(0)] }, () => []);
  const payload = { constitution: plainConstitution(evil) };
  const talk = factEvent(ledger, device, "ProposeConstitution", payload, 0);
  const { bytes: _bytes, hash: _hash, ...body } = talk;
  const { key, path } = heightKey(await votingOf(device.erasable), on.height);
  const authorization = { kind: "vote", constitution: on.hash, key, path } as const;
  const slot = { type: "AdoptConstitution", step: "AdoptConstitution", iteration: evil.height };
  // Its everyday key, which applications use, under the name of its voting key.
  const forged = signEvent({ ...body, ...slot, authorization }, device.signing.secretKey);
  expect(ledger.append(forged.bytes)).toEqual({ status: "quarantined", reason: "BadSignature" });
});
