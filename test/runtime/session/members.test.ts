/** Who can take part in a session: whoever belongs to the account when it starts. */
import { expect, it } from "vitest";
import { auction } from "../../fixtures/protocols/auction/generated/auction.protocol.ts";
import { amendConstitution } from "../../../runtime/account/amendment.ts";
import { plainConstitution } from "../../../runtime/account/constitution.ts";
import { DeviceAgent } from "../../../runtime/index.ts";
import { voteEvent } from "../../../runtime/membership/propose.ts";
import { publicSide } from "../../../runtime/event/device.ts";
import { makeDevice, stageOf, votesOfAlice } from "../stage.ts";

const stage = stageOf(4);
const ledger = stage.ledger("alice");
const agentOf = (id: string) =>
  new DeviceAgent({ device: makeDevice(id), ledger, time: stage.clock });

/** Erin joins, carol becomes a guardian of the account, and dave leaves. */
function goOn(): void {
  const next = amendConstitution(
    ledger.state.constitution,
    {
      add: [
        publicSide(makeDevice("erin")),
        { ...publicSide(makeDevice("gran")), kind: "guardian" },
      ],
      remove: ["dave"],
    },
    (id) => ledger.ends(id),
  );
  const payload = { constitution: plainConstitution(next) };
  const voter = { id: "alice", voting: votesOfAlice };
  ledger.append(voteEvent(ledger, voter, "AdoptConstitution", payload, 0).bytes);
}

it("is for devices that joined later, and for guardians, and not for those who have left", async () => {
  const starting = (bidder: readonly string[]) => ({
    participants: { seller: "alice", bidder },
    params: { item: "a clock", least: 1 },
    inputs: { limit: 0, address: "1 Main Street" },
  });
  expect(() => agentOf("alice").start(auction, starting(["erin"]))).toThrow(/no device 'erin'/);
  goOn();
  expect(() => agentOf("alice").start(auction, starting(["dave"]))).toThrow(/no device 'dave'/);
  const run = agentOf("alice").start(auction, starting(["erin", "gran"]));
  const joined = ["erin", "gran"].map((id, at) => {
    const [invitation] = agentOf(id).invitations(auction).now();
    if (invitation === undefined) throw new Error(`${id} is not invited`);
    const inputs = { limit: 20 + at, address: `${at} Main Street` };
    return agentOf(id).join(invitation, { inputs }).result;
  });
  const price = { price: 21, address: "1 Main Street" };
  expect(await Promise.all([run.result, ...joined])).toEqual([price, price, price]);
});
