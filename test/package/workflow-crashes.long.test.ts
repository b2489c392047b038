/** Sessions whose roles all run on the server survive the death of real processes, and repeated requests. Needs a build. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished } from "vitest";
import { Postgres } from "../hosts/relay/postgres.ts";
import { Claim, PEOPLE, expectPrivate, usersOf } from "../hosts/server/crashes/claim.ts";
import { Office } from "../hosts/server/crashes/claims-office.ts";
import { sized } from "../seed.ts";
import { testWith } from "../tools.ts";

const KILLS = sized(6, 50);
const CLAIMS_PER_KILL = 10;
const PATIENCE = { timeout: 120_000, interval: 20 };

/** Replaces the oldest process while each batch runs. */
async function playThroughKills(office: Office, claims: readonly Claim[]): Promise<void> {
  const { errors, running } = office.servers;
  const open = new Set(claims);
  for (let first = 0; first < claims.length; first += CLAIMS_PER_KILL) {
    // Progress sets the moment, so that a slow machine tests the same steps.
    const mails = office.mails.length + Math.floor(Math.random() * 3 * CLAIMS_PER_KILL);
    for (const claim of claims.slice(first, first + CLAIMS_PER_KILL))
      claim.play().then(
        () => open.delete(claim),
        (error: Error) => errors.push(`${claim.id}: ${error.stack}`),
      );
    await expect.poll(() => office.mails.length >= mails || errors.length > 0, PATIENCE).toBe(true);
    await sleep(Math.random() * 50);
    await office.servers.kill([...running.keys()][0] ?? "");
    await office.launch();
    expect(errors).toEqual([]);
  }
  const left = () => [...open].map(({ id, waitsFor }) => `${id} waits for ${waitsFor}`);
  await expect.poll(() => (errors.length > 0 ? [] : left()), PATIENCE).toEqual([]);
  expect(errors).toEqual([]);
}

/** Asks a process that has seen none of the claims. */
async function audit(office: Office, claims: readonly Claim[]): Promise<void> {
  await office.servers.killAll();
  await office.launch();
  for (const claim of claims) await claim.audit();
  for (const user of PEOPLE) {
    const history = await office.get("list", { user, ended: true, limit: claims.length });
    const own = claims.filter(({ id }) => Object.values(usersOf(id)).includes(user));
    expect(history.map(({ id }) => id).toSorted()).toEqual(own.map(({ id }) => id).toSorted());
  }
  expect([await office.get("list"), await office.get("prompts")]).toEqual([[], []]);
}

testWith("PostgreSQL")(
  "three processes on PostgreSQL count each answer once, and show it to no other role, through kills",
  async () => {
    const postgres = await Postgres.create();
    onTestFinished(() => postgres.remove());
    const office = new Office(await postgres.fresh());
    const claims = Array.from({ length: KILLS * CLAIMS_PER_KILL }, (_, n) => new Claim(office, n));
    await Promise.all([office.launch(), office.launch(), office.launch()]);
    await playThroughKills(office, claims);
    await audit(office, claims);

    const { mails, payouts, cutOff, servers } = office;
    const writes = cutOff.filter((route) => route === "start" || route === "answer").length;
    const mailedAgain = mails.length - new Set(mails.map(({ promptId }) => promptId)).size;
    console.info(
      `${claims.length} claims, ${KILLS} kills, ${writes} starts and answers cut off, ${payouts.length - claims.length} repeated payouts, ${mailedAgain} repeated mails`,
    );
    mails.forEach(expectPrivate);
    expect(new Set(payouts.map(({ key }) => key)).size).toBe(claims.length);
    expect(servers.errors).toEqual([]);
    // The kills hit running work.
    expect(cutOff.length).toBeGreaterThan(0);
  },
  900_000,
);
