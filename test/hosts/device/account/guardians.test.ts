/** Guardians on devices of their own: what they do for nobody, whatever a device asks. */
import { afterAll, expect, it } from "vitest";
import { InMemoryDevice } from "../in-memory-device.ts";
import { aboutKey, resharingProtocol } from "../../../../protocols/index.ts";
import { packageHash } from "../../../../runtime/crypto/key-package.ts";
import { recoveringRoster } from "../../../../protocols/recovery/account.ts";
import { accepted } from "../../../../dsl/index.ts";
import { accountRoster, publicSide } from "../../../../runtime/index.ts";
import { makeVotingKey } from "../../../../runtime/membership/voting-memory.ts";
import { found } from "../../../runtime/stage.ts";
import { idleClock } from "../../../idle-clock.ts";

const time = idleClock(150);
const [phone, bea, cyd] = ["phone", "bea", "cyd"].map(
  (id) => new InMemoryDevice(id, time, () => undefined),
);
const homes = [phone, bea, cyd].map(found);
afterAll(() => homes.forEach((home) => home.close()));

it("guardians give no device a share of the key, but in a recovery", async () => {
  const [device, ...guardians] = homes;
  if (device === undefined) return;
  const members = guardians.map((home) => home.guardian);
  const roster = accountRoster([await device.card(0), ...members]);
  for (const [at, home] of homes.entries()) home.open(roster, homes.slice(0, at));
  await device.account.makeKey("dkd", { members: [device.id], threshold: 1 });
  const ids = members.map(({ id }) => id);
  await device.account.entrust("dkd", { members: ids, threshold: 2 }, [device.id]);
  const { shares } = found(guardians[0]).account;
  const first = found(await shares.latest("dkd"));
  // Their old shares would be of use to nobody but a finder.
  await device.account.entrust("dkd", { members: ids, threshold: 2 }, [device.id]);
  await expect.poll(() => shares.of(packageHash(first.publicPackage))).toBeUndefined();

  // Whoever has the phone now asks for the guardians' shares, behind the owner's back.
  const theirs = found(await found(guardians[0]).account.shares.latest("dkd"));
  const run = found(guardians[0]).account.agent.start(resharingProtocol, {
    participants: { proposer: ids[0] ?? "", dealer: ids, member: [device.id] },
    params: { ...aboutKey(theirs.publicPackage), nextThreshold: 1 },
    inputs: {
      account: roster.account,
      key: theirs,
      approve: () => accepted,
      save: () => undefined,
    },
  });
  await expect(run.result).rejects.toMatchObject({ code: "Aborted", blamed: [] });
  expect((await device.account.shares.latest("dkd"))?.publicPackage.members).toEqual([device.id]);
});

it("guardians take no device's account where whoever has the device says no", async () => {
  const [owner, ...guardians] = homes;
  const [sponsor] = guardians;
  if (owner === undefined || sponsor === undefined) return;
  const next = new InMemoryDevice("next", time, () => undefined);
  const roster = recoveringRoster(sponsor.ledger, [publicSide(next.device)]);
  const votingKey = await makeVotingKey(next.device, roster.constitution.height + 1);
  sponsor.open(roster, [...guardians.slice(1), owner]);
  next.open(roster, [...guardians, owner]);
  for (const home of [...guardians, next]) home.isWanted = () => true;
  const asked: unknown[] = [];
  owner.isWanted = (request) => asked.push(request) === 0;

  const plan = { add: { next: votingKey }, remove: ["phone"], threshold: 1 };
  await expect(sponsor.account.recover(plan)).rejects.toThrow(/phone rejected the recovery/);
  expect(asked).toMatchObject([{ sponsor: "bea", add: ["next"], remove: ["phone"] }]);
  expect(await next.account.shares.latest("dkd")).toBeUndefined();
  // The guardians' devices are back where the account is.
  const isBack = ({ ledger }: InMemoryDevice): boolean => ledger.state.member("next") === undefined;
  await expect.poll(() => guardians.every(isBack)).toBe(true);
  next.close();
});

it("a guardian's question is withdrawn when the recovery is given up", async () => {
  const [owner, sponsor, friend] = [found(phone), found(bea), found(cyd)];
  const next = new InMemoryDevice("other", time, () => undefined);
  const asked = new Promise<AbortSignal>((resolve) => {
    friend.isWanted = (_, { signal }) => new Promise(() => resolve(signal));
  });
  owner.isWanted = () => true;
  const roster = recoveringRoster(sponsor.ledger, [publicSide(next.device)]);
  const other = await makeVotingKey(next.device, roster.constitution.height + 1);
  sponsor.open(roster, [friend, owner]);
  const recovered = sponsor.account.recover({ add: { other }, remove: ["phone"], threshold: 1 });
  const signal = await asked;
  for (const run of sponsor.account.agent.playing) run.cancel("never mind");
  await expect(recovered).rejects.toThrow(/never mind/);
  await expect.poll(() => signal.aborted).toBe(true);
});

it("guardians are asked again about what came to nothing", async () => {
  const [owner, sponsor, friend] = homes;
  if (owner === undefined || sponsor === undefined || friend === undefined) return;
  owner.close();
  const next = new InMemoryDevice("last", time, () => undefined);
  let calls = 0;
  const asked = new Promise<void>((resolve) => {
    friend.isWanted = () => {
      calls += 1;
      resolve();
      return true;
    };
  });
  next.isWanted = () => asked.then(() => false);
  const roster = recoveringRoster(sponsor.ledger, [publicSide(next.device)]);
  const votingKey = await makeVotingKey(next.device, roster.constitution.height + 1);
  const recover = (): Promise<void> => {
    sponsor.open(roster, [friend]);
    next.open(roster, [sponsor, friend]);
    return sponsor.account.recover({ add: { last: votingKey }, remove: ["phone"], threshold: 1 });
  };
  await expect(recover()).rejects.toThrow(/last refused the recovery/);
  await expect.poll(() => friend.ledger.state.member("last")).toBeUndefined();
  next.isWanted = () => true;
  recover().catch(() => undefined);
  await expect.poll(() => calls, { timeout: 10_000 }).toBe(2);
  next.close();
});
