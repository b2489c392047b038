/**
 * Locks this device with a passkey. The `Home` gets a random passphrase, which is stored only
 * encrypted, under a key that the passkey computes: WebAuthn Level 3, section 10.1.4 (`prf`).
 */
import { needsPassphrase } from "aura-choreography";
import type { Home } from "aura-choreography";
import { systemEntropy } from "aura-choreography/runtime";
import { FOLDER } from "../settings.ts";
import { loadWrapped, saveWrapped } from "./databases.ts";

const UNSUPPORTED = "This passkey cannot encrypt. Try another passkey provider or security key.";

const random = (length: number): Uint8Array<ArrayBuffer> => Uint8Array.from(systemEntropy(length));
const asText = (bytes: Uint8Array): string => btoa(String.fromCharCode(...bytes));

/**
 * Whether the device is locked. Only the `Home`'s folder knows: a wrapped passphrase also remains
 * after a crash in `addPasskey`, and after `removePasskey`.
 */
export const hasPasskey = (): Promise<boolean> => needsPassphrase({ folder: FOLDER });

export async function addPasskey(home: Home): Promise<void> {
  const credentialId = await createPasskey(home.id);
  const [secret, salt, iv] = [random(32), random(32), random(12)];
  // This second prompt is the one that unlocks, so a passkey that fails it never locks the device.
  const key = await keyOfPasskey(credentialId, salt);
  const ciphertext = await crypto.subtle.encrypt({ name: "AES-GCM", iv }, key, secret);
  // Another tab may have added a passkey during the prompts, and its passphrase must not be lost.
  if (await hasPasskey()) throw new Error("This device has a passkey already.");
  // Store first. In the other order, a crash would leave a passphrase that nobody has.
  await saveWrapped({ credentialId, salt, iv, ciphertext });
  await home.setPassphrase(asText(secret));
}

export const removePasskey = (home: Home): Promise<void> => home.setPassphrase(null);

/** Prompts for the passkey, and returns the passphrase for `Home.open`. */
export async function unwrapPassphrase(): Promise<string> {
  const wrapped = await loadWrapped();
  if (wrapped === undefined) throw new Error("This browser has lost the record of your passkey.");
  const { credentialId, salt, iv, ciphertext } = wrapped;
  const key = await keyOfPasskey(credentialId, salt);
  const secret = await crypto.subtle.decrypt({ name: "AES-GCM", iv }, key, ciphertext).catch(() => {
    throw new Error("The passkey gave another key. Use it in the same way as when you added it.");
  });
  return asText(new Uint8Array(secret));
}

async function createPasskey(name: string): Promise<ArrayBuffer> {
  const passkey = await prompted(() =>
    navigator.credentials.create({
      publicKey: {
        rp: { name: "Notes" },
        user: { id: random(16), name, displayName: `Notes on ${name}` },
        // No server checks a signature, so the challenge and the algorithms (ES256, RS256) are a formality.
        challenge: random(32),
        pubKeyCredParams: [-7, -257].map((alg) => ({ type: "public-key", alg })),
        authenticatorSelection: { residentKey: "preferred", userVerification: "required" },
        extensions: { prf: {} },
      },
    }),
  );
  if (passkey.getClientExtensionResults().prf?.enabled !== true) throw new Error(UNSUPPORTED);
  return passkey.rawId;
}

async function keyOfPasskey(id: ArrayBuffer, salt: BufferSource): Promise<CryptoKey> {
  const passkey = await prompted(() =>
    navigator.credentials.get({
      publicKey: {
        challenge: random(32),
        allowCredentials: [{ type: "public-key", id }],
        // A security key computes another output if it does not verify its user.
        userVerification: "required",
        extensions: { prf: { eval: { first: salt } } },
      },
    }),
  );
  const output = passkey.getClientExtensionResults().prf?.results?.first;
  if (output === undefined) throw new Error(UNSUPPORTED);
  return crypto.subtle.importKey("raw", output, "AES-GCM", false, ["encrypt", "decrypt"]);
}

async function prompted(prompt: () => Promise<Credential | null>): Promise<PublicKeyCredential> {
  if (!("PublicKeyCredential" in window)) throw new Error("This browser has no passkeys.");
  const passkey = await prompt().catch((error: unknown) => {
    // For privacy, a browser gives this one error for a cancellation, a timeout and a missing passkey.
    if (error instanceof DOMException && error.name === "NotAllowedError") return null;
    throw error;
  });
  if (passkey instanceof PublicKeyCredential) return passkey;
  throw new Error("The prompt was cancelled, or the passkey was not available.");
}
