/** A server is upgraded while a payout awaits approval. The payout ends under its own version. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Home, createAccount, joinAccount } from "aura-choreography";
import { startRelay } from "aura-choreography/relay";
import { servePayouts } from "./app.ts";
import { payout as v1 } from "./frozen/payout.v1/index.ts";
import type { Services } from "./services.ts";

const root = mkdtempSync(join(tmpdir(), "aura-payout-"));
const relay = await startRelay({ host: "127.0.0.1", port: 0, folder: join(root, "relay") });
// This policy approves every change to the account. A real application asks its user.
const policy = { change: () => true };
const folderOf = (id: string) => ({ folder: join(root, id) });
const open = (id: string) => Home.open({ ...folderOf(id), policy, onError: console.error });

await createAccount(folderOf("server"), "server", relay.url);
const oldServer = await open("server");
const { code, joined } = await oldServer.invite();
await Promise.all([joinAccount(folderOf("phone"), "phone", code), joined]);
const phone = await open("phone");

const asked = latch();
const approved = latch();
const bookedOnServer = latch();
const bookedOnPhone = latch();
const services: Services = {
  quote: async () => ({ to: "the roofer", cents: 9000 }),
  ask: async ({ to, cents }) => {
    console.log(`The phone asks: pay ${cents} cents to ${to}?`);
    asked.open();
    await approved.opened;
    return true;
  },
  pay: async ({ to, cents }) => {
    console.log(`The bank pays ${cents} cents to ${to}.`);
    return "payment 1";
  },
};

servePayouts(phone, services, bookedOnPhone.open);
const start = servePayouts(oldServer, services, bookedOnServer.open, v1);
const interrupted = start("roof", "phone").catch(() => console.log("The server shuts down."));
await asked.opened;
await Promise.all([oldServer.close(), interrupted]);

const newServer = await open("server");
servePayouts(newServer, services, bookedOnServer.open);
console.log("It restarts with a version whose fee is 35 cents instead of 20.");
approved.open();
await Promise.all([bookedOnServer.opened, bookedOnPhone.opened]);

await Promise.all([newServer.close(), phone.close()]);
await relay.close();
rmSync(root, { recursive: true });

function latch(): { readonly opened: Promise<void>; readonly open: () => void } {
  let resolve: (() => void) | undefined;
  const opened = new Promise<void>((given) => (resolve = given));
  return { opened, open: () => resolve?.() };
}
