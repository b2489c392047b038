/** Three devices generate a key that none of them has, and any two decrypt with it. */
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { Home, createAccount, joinAccount } from "aura-choreography";
import { startRelay } from "aura-choreography/relay";
import { decrypt } from "./generated/decrypt.protocol.ts";
import { encrypt } from "./reader.ts";

const data = mkdtempSync(`${tmpdir()}/elgamal-`);
const relay = await startRelay({ host: "127.0.0.1", port: 0, folder: `${data}/relay` });

async function device(id: string, inviter?: Home): Promise<Home> {
  const place = { folder: `${data}/${id}` };
  if (inviter === undefined) await createAccount(place, id, relay.url);
  else await joinAccount(place, id, (await inviter.invite()).code);
  // A real application asks its user, here and in the handler.
  const policy = { change: () => true, keyChange: () => true };
  const home = await Home.open({ ...place, policy, onError: console.error });
  home.handle(decrypt, () => ({}));
  return home;
}

const laptop = await device("laptop");
const [phone, tablet] = [await device("phone", laptop), await device("tablet", laptop)];
await laptop.makeKey("vault", { members: ["laptop", "phone", "tablet"], threshold: 2 });
const { groupKey } = await laptop.publicPackage("vault");
const ciphertext = encrypt(groupKey, "The spare key is under the fern", randomBytes);

async function read(reader: Home): Promise<string | undefined> {
  const { members } = await reader.publicPackage("vault");
  const participants = { reader: reader.id, holder: members };
  return reader.start(decrypt, { participants, params: ciphertext }).result;
}

await laptop.reshare("vault");
console.log("After a resharing:", await read(laptop));
await tablet.close();
console.log("Without the tablet:", await read(laptop));

for (const each of [laptop, phone, relay]) await each.close();
rmSync(data, { recursive: true });
