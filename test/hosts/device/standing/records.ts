/** The records of devices in an account of phone, laptop and tablet, with the guardian bob. */
import { ProtocolError } from "../../../../dsl/index.ts";
import type { OwnRecords } from "../../../../hosts/device/account/standing.ts";
import { accountRoster } from "../../../../runtime/account/authority.ts";
import { systemEntropy } from "../../../../runtime/crypto/system-entropy.ts";
import { deviceOf, drawDeviceSecrets, publicSide } from "../../../../runtime/event/device.ts";

const member = (id: string) => publicSide(deviceOf(id, drawDeviceSecrets(systemEntropy)));
const devices = ["phone", "laptop", "tablet"].map(member);
const bob = { ...member("bob"), kind: "guardian" } as const;
const error = new ProtocolError({ code: "Storage", what: "a test", todo: "Nothing" });

export const roster = accountRoster([...devices, bob]);
/** A device gets its vote with its voting key, which these members lack. */
const withVotes = (members: typeof devices) => ({
  ...accountRoster([...members, bob]).constitution,
  voters: members.map(({ id }) => ({ id })),
});
const constitution = withVotes(devices);

export const PHONE: OwnRecords = {
  device: "phone",
  constitution,
  afterLosses: [],
  replacement: undefined,
  restoring: undefined,
  wasRestored: false,
  missedChange: undefined,
  isClosed: false,
};

export const guardian = { device: "bob" };
export const voteless = {
  constitution: { ...constitution, voters: constitution.voters.filter(({ id }) => id !== "phone") },
};
const withoutPhone = withVotes(devices.slice(1));
export const votedOut = { constitution: withoutPhone };
export const lost = { afterLosses: [withoutPhone] };
export const replaced = { replacement: { sponsor: "bob", add: ["new"], remove: ["phone"] } };
export const restoring = { restoring: { need: "relay", error }, wasRestored: true } as const;
export const behind = { missedChange: error };
export const closed = { isClosed: true };
