/** Devices lose their power when a recovery has ended, before they have saved the roster that comes of it. */
import { expect, it, onTestFinished } from "vitest";
import { AccountDevice } from "../../../../hosts/device/index.ts";
import { accepted } from "../../../../dsl/index.ts";
import { KeptShares, memoryMarks } from "../../../../protocols/index.ts";
import { groupKeyOf } from "../../../../protocols/shared-key.ts";
import { dealTrialKey } from "../../../../protocols/trial-dealer.ts";
import { votingKeyOf } from "../../../../runtime/crypto/voting-key.ts";
import { memorySecrets } from "../../../../runtime/event/erasable.ts";
import {
  MemoryLedger,
  accountRoster,
  changedByHand,
  publicSide,
  virtualClock,
} from "../../../../runtime/index.ts";
import type { Device } from "../../../../runtime/index.ts";
import { keepSecret } from "../../../../runtime/membership/voting-memory.ts";
import { makeDevice, votesOfAlice } from "../../../runtime/stage.ts";

const votingKey = votingKeyOf(votesOfAlice);
const newDevice = (id: string): Device => ({ ...makeDevice(id), erasable: memorySecrets() });
const policy = { change: () => false, derive: () => accepted, reshare: () => accepted };

/** Alice is lost. Carol, her guardian, has a share of the key, and has taken erin in. */
async function recovering(isWanted: boolean) {
  const [carol, erin] = [newDevice("carol"), newDevice("erin")];
  const first = accountRoster([
    { ...publicSide(makeDevice("alice")), votingKey },
    { ...publicSide(carol), kind: "guardian" },
  ]);
  const about = { account: first.account, keyset: "dkd", members: ["carol"], threshold: 1 };
  const share = dealTrialKey(about, carol.random).shareOf("carol");
  await new KeptShares(carol.erasable).save(share);
  await keepSecret(erin.erasable, votesOfAlice);
  const keys = [groupKeyOf(share.publicPackage, 0)];
  const before = changedByHand(new MemoryLedger(first), { keys });
  const ledger = new MemoryLedger(
    changedByHand(new MemoryLedger(before), { add: [publicSide(erin)] }),
  );
  const time = virtualClock();
  const start = (device: Device, on = ledger) => {
    const told: string[][] = [];
    const account = new AccountDevice({
      device,
      ledger: on,
      time,
      marks: memoryMarks(),
      policy: {
        ...policy,
        recovery: { cooldown: "1s", isWanted: () => isWanted || device === erin },
      },
      onError: (error) => {
        throw error;
      },
      onRoster: ({ constitution }) => told.push(constitution.devices.map(({ id }) => id)),
    });
    onTestFinished(() => account.close());
    return { account, told };
  };
  const [sponsor, seeker] = [start(carol), start(erin)];
  let hasEnded = false;
  const end = (): void => void (hasEnded = true);
  sponsor.account
    .recover({ add: { erin: votingKey }, remove: ["alice"], threshold: 1 })
    .then(end, end);
  const isOver = (): boolean => hasEnded && seeker.account.agent.playing.length === 0;
  const goOn = (): boolean => {
    // Sealing takes real time: the clock stands still while the key is shared.
    const sharing = ledger.state.sessions().find(({ protocol }) => protocol === "resharing");
    if (sharing === undefined || sharing.status === "Completed") time.advance(1);
    return isOver();
  };
  await expect.poll(goOn, { interval: 1 }).toBe(true);
  for (const { account } of [sponsor, seeker]) account.close();
  return {
    ledger,
    restart: (on: MemoryLedger) => start(carol, on).told,
    before: sponsor.told,
    after: { carol: start(carol).told, erin: start(erin).told },
  };
}

it("after a restart, the new device has the account, and its guardian knows that", async () => {
  const { before, after } = await recovering(true);
  expect(before).toEqual([["erin"]]);
  await expect.poll(() => after).toEqual({ carol: [["erin"]], erin: [["erin"]] });
});

it("after a restart, a guardian goes back where the recovery has failed", async () => {
  const { before, after } = await recovering(false);
  expect(before).toEqual([["alice"]]);
  await expect.poll(() => after).toEqual({ carol: [["alice"]], erin: [] });
});

it("a guardian takes back no change that came after the recovery's own", async () => {
  const { ledger, restart } = await recovering(false);
  const later = new MemoryLedger(changedByHand(ledger, { add: [publicSide(makeDevice("frank"))] }));
  for (const session of ledger.sessions())
    for (const { bytes } of ledger.events({ session })) later.append(bytes);
  const [told, control] = [restart(later), restart(ledger)];
  await expect.poll(() => control).toEqual([["alice"]]);
  expect(told).toEqual([]);
});
