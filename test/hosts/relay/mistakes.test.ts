/** Mistakes with a relay's folder and TLS are named, with advice that works. */
import { generateKeyPairSync } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it } from "vitest";
import { testWith } from "../../tools.ts";
import { selfSigned } from "./certificate.ts";
import { clientOf, eventually, relayWith, temporaryFolder } from "./harness.ts";

it("a file URL or the database's file as the folder", async () => {
  const { folder, close } = await relayWith();
  await close();
  await expect(relayWith({ folder: join(folder, "relay.db") })).rejects.toThrow(
    "is a database file. Pass the folder that it is in",
  );
  await expect(
    Reflect.apply(relayWith, undefined, [{ folder: pathToFileURL(folder) }]),
  ).rejects.toThrow("use fileURLToPath");
});

testWith("openssl")("a TLS key or certificate that cannot serve", async () => {
  const files = await selfSigned(temporaryFolder());
  const [cert, key] = [readFileSync(files.cert), readFileSync(files.key)];
  const other = generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey;
  for (const [tls, said] of [
    [{ cert, key: other.export({ type: "pkcs8", format: "pem" }) }, "key does not belong"],
    [{ cert, key: cert }, "the TLS key is unusable"],
    [{ cert: key, key }, "the TLS certificate is unusable"],
    [{ cert: "", key }, "the TLS certificate is unusable"],
  ] as const)
    await expect(relayWith({ tls })).rejects.toThrow(said);
  expect((await relayWith({ tls: { cert, key } })).url).toMatch(/^wss:/);
});

it("wss:// for a relay without TLS", async () => {
  const client = clientOf((await relayWith()).url.replace("ws:", "wss:"));
  client.read("c", "", () => undefined);
  await eventually(() => client.errors.join()).toContain("it has no TLS: use ws://");
});
