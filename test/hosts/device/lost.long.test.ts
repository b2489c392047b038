/** Somebody loses their only device, and two friends give the account to a new one: each in its own folder, over a relay. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it, vi } from "vitest";
import { Home, createAccount, joinAccount } from "../../../hosts/device/index.ts";
import type { RecoveryPolicy } from "../../../hosts/device/index.ts";
import { startRelay } from "../../../hosts/relay/server.ts";
import { accepted } from "../../../dsl/index.ts";
import { accountSays } from "../../../runtime/membership/account-says.ts";
import { idleClock } from "../../idle-clock.ts";

const time = idleClock(200);
const root = mkdtempSync(join(tmpdir(), "lost-"));
const relay = await startRelay({ host: "127.0.0.1", port: 0, folder: `${root}/relay` });
const homes: Home[] = [];
afterAll(async () => {
  for (const home of homes) await home.close();
  await relay.close();
});

async function open(id: string, isWanted: RecoveryPolicy["isWanted"] = () => true): Promise<Home> {
  const home = await Home.open({
    folder: `${root}/${id}`,
    time,
    policy: {
      change: () => true,
      derive: () => accepted,
      reshare: () => accepted,
      recovery: { cooldown: "5s", isWanted },
    },
    onError: (error) => {
      throw error;
    },
  });
  homes.push(home);
  return home;
}

it("friends give the account to a new phone, with every key that it has", async () => {
  await createAccount({ folder: `${root}/phone` }, "phone", relay.url);
  const phone = await open("phone");
  // What the new phone shows, its holder reads to the friends.
  let shown: string | undefined;
  const compare: RecoveryPolicy["isWanted"] = async ({ code }) => {
    await vi.waitFor(() => expect(shown).toBeDefined(), 10_000);
    return code === shown;
  };
  for (const id of ["bea", "cyd", "dan"]) {
    const { code, joined, withdraw } = await phone.invite("guardian");
    await joinAccount({ folder: `${root}/${id}` }, id, code, time);
    await joined;
    await withdraw();
    await open(id, compare);
  }
  const [, bea, cyd, dan] = homes;
  if (bea === undefined || cyd === undefined || dan === undefined) return;
  await vi.waitFor(() => expect(phone.network.connected).toHaveLength(3), 10_000);
  await phone.account.makeKey("dkd", { members: ["phone"], threshold: 1 });
  await phone.account.entrust("dkd", { members: ["bea", "cyd", "dan"], threshold: 2 }, ["phone"]);
  const request = { application: "mail", context: "ada@example.org" };
  const { publicKey } = await phone.account.derive(request, ["phone"]);
  const { constitution } = phone;
  for (const { account } of [bea, cyd])
    await accountSays(account.agent.ledger, () => account.constitution.hash === constitution.hash);
  // Dan is away, too: two of the three are enough.
  for (const home of [phone, dan]) await home.close();

  const { code, joined, recovered } = await bea.recover();
  await joinAccount({ folder: `${root}/next` }, "next", code, time);
  expect(await joined).toBe("next");
  const next = await open("next", ({ code: seen }) => {
    shown = seen;
    return true;
  });
  await recovered;
  await vi.waitFor(
    () => expect(next.constitution.voters.map(({ id }) => id)).toEqual(["next"]),
    20_000,
  );
  await next.account.reshare("dkd", { members: ["next"], threshold: 1 }, ["next"]);
  expect(await next.account.derive(request, ["next"])).toMatchObject({ publicKey });
  await vi.waitFor(() => expect(cyd.constitution.hash).toBe(next.constitution.hash), 10_000);
});
