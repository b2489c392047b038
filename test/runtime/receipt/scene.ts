/** A payment that two of three devices approve of; the third belongs to the account since a vote, and is off. */
import { approvals } from "../../fixtures/protocols/approvals/generated/approvals.protocol.ts";
import { KeyStore } from "../../../hosts/device/index.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { deviceOf, drawDeviceSecrets, makeMember } from "../../../runtime/index.ts";
import type { Device, Ledger, Session } from "../../../runtime/index.ts";
import { readRecord } from "../../../runtime/event/record.ts";
import { teamOf } from "../../hosts/device/team.ts";
import { found } from "../stage.ts";

export interface Payment {
  readonly ledger: Ledger;
  readonly session: Session;
  readonly device: (id: string) => Device;
}

export async function payment(): Promise<Payment> {
  const { members, until } = await teamOf(["laptop", "phone", "tablet"]);
  const watch = deviceOf("watch", drawDeviceSecrets(seededEntropy("watch")));
  const [laptop, ...others] = members.map(({ account }) => account);
  await until(found(laptop).change({ add: [await makeMember(watch, 1)] }));
  const inputs = { approves: () => true };
  const joined = others.map(async ({ agent }) => {
    const invitation = await agent.invitations(approvals).next();
    return agent.join(invitation, { inputs }).result;
  });
  const { result } = found(laptop).agent.start(approvals, {
    params: { to: "the baker", cents: 1250 },
    participants: { clerk: "laptop", approver: ["phone", "tablet", "watch"] },
    inputs,
  });
  await until(Promise.all([result, ...joined]));
  const { ledger } = found(members[0]);
  const { id } = found(ledger.state.sessions().find(({ protocol }) => protocol === approvals.name));
  const record = readRecord(found(ledger.events({ session: id, step: "opened" })[0]));
  if (record.kind !== "opened") throw new Error("nobody has opened it");
  const session = { ...record.session, account: ledger.account, origin: record.origin };
  const device = (name: string) => found(members.find((one) => one.device.id === name)).device;
  return { ledger, session, device };
}

/** Writes the `keys` folder that belongs beside a copy of the payment's ledger. */
export async function storeDataKeys({ device }: Payment, folder: string): Promise<void> {
  const keys = found(await device("phone").erasable.load("data-keys"));
  new KeyStore({ folder, random: seededEntropy("keys") }).save("data-keys", keys);
}
