/** An account of five devices with a vote, frank who has none, and the guardian grace. */
import { amendConstitution } from "../../../../../runtime/account/amendment.ts";
import { plainConstitution } from "../../../../../runtime/account/constitution.ts";
import { votingKeyOf } from "../../../../../runtime/crypto/voting-key.ts";
import {
  DeviceAgent,
  MemoryLedger,
  accountRoster,
  publicSide,
} from "../../../../../runtime/index.ts";
import type { Member } from "../../../../../runtime/index.ts";
import { voteEvent } from "../../../../../runtime/membership/propose.ts";
import { deviceNames, makeDevice, stageOf, votesOfAlice } from "../../../../runtime/stage.ts";

export const firstSecret = { channelKey: new Uint8Array(32).fill(5), left: 0 };

// One voting key for all: they are slow to make.
const votingKey = votingKeyOf(votesOfAlice);
const roster = accountRoster(
  deviceNames.map((id): Member => {
    const card = publicSide(makeDevice(id));
    if (id === "grace") return { ...card, kind: "guardian" };
    return id === "frank" ? card : { ...card, votingKey };
  }),
);

/** Dave, frank and grace have offered no key to which something could be sealed. */
export async function accountOf() {
  const { device, clock: time } = stageOf(deviceNames.length, "shared", roster);
  const ledger = new MemoryLedger(roster);
  const offers = (id: string, on = ledger): Promise<void> =>
    new DeviceAgent({ device: device(id), ledger: on, time }).offerSealingKey();
  for (const id of ["alice", "bob", "carol", "erin"]) await offers(id);
  const copy = (): MemoryLedger => {
    const other = new MemoryLedger(roster);
    for (const { bytes } of ledger.events({ session: ledger.account })) other.append(bytes);
    return other;
  };
  const remove = (leaving: string): void => {
    const { constitution } = ledger.state;
    const next = amendConstitution(constitution, { remove: [leaving] }, (id) => ledger.ends(id));
    const payload = { constitution: plainConstitution(next) };
    const votes = next.voters.map(({ id }) =>
      voteEvent(ledger, { id, voting: votesOfAlice }, "AdoptConstitution", payload, 0),
    );
    for (const { bytes } of votes) ledger.append(bytes);
  };
  return { ledger, device, time, offers, copy, remove };
}
