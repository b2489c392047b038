/** Lives with kits whose seeds have found a fault. */
import { expect, it } from "vitest";
import { randomLifeWithKits } from "../run.ts";

it.each([
  ["finds a channel key whose announcement was repeated at a new relay", 201],
  ["proves a recovery in a receipt after the removal of one of its guardians", 238],
  ["reports no fork after a lost device's late vote", 247],
  ["leaves no member behind while it decides on a kit with a cooldown", 5004],
  ["refuses a revoked kit that had fallen behind, after a restore of the relay", 6012],
  ["refuses such a kit after a removed device has posted the former recovery set", 7085],
  ["takes no data key that a removed device has wrapped for the kit", 7024],
  ["proves in a receipt the loss of a device before the kit was made", 7051],
  ["finds the current relay after an interrupted move back to an earlier one", 7073],
  ["does not name a device that has refused to sign as missing", 7097],
  ["revokes the tickets once a survivor returns after 35 days", 8033],
  ["ends a closing whose documents another device keeps moving to a rival key", 8039],
  ["raises a session epoch that only a removed device had voted for", 9076],
  ["adds a kit that one of four devices refuses while another is closed", 11011],
  ["refuses a revoked kit after a device that guardians have replaced has opened", 11063],
  ["lets a backup from before a kit's recovery catch up after the mailbox has expired", 1_270_060],
])("%s", { timeout: 600_000 }, async (_, seed) => {
  expect(await randomLifeWithKits(seed, 12, { variant: "plain" })).toContainEqual(
    expect.stringMatching(/everybody comes online/),
  );
});
