/**
 * Tells the story of an account through the public methods of `Home`: one device and a recovery
 * kit, more devices with threshold keys, and guardians.
 */
import type { Home } from "aura-choreography";
import { verifyStatement } from "aura-choreography";
import { toHex } from "aura-choreography/runtime";
import type { Observer, Receipt } from "aura-choreography/runtime";
import { Household, untilStatus } from "./household.ts";
import type { DeviceOptions } from "./household.ts";

export interface Setting {
  readonly relay: string;
  readonly optionsOf: DeviceOptions;
  readonly observe: Observer;
  readonly print: (line: string) => void;
  /** Receives the receipt of a key derivation. */
  readonly keep: (receipt: Receipt) => void;
}

export async function live(setting: Setting): Promise<void> {
  let derivation: string | undefined;
  const observe: Observer = (notice) => {
    if (notice.protocol === "dkd" && notice.kind === "returned") derivation ??= notice.session;
    setting.observe(notice);
  };
  const household = new Household((id) => ({ ...setting.optionsOf(id), observe }));
  try {
    const survivor = await tell(household, setting);
    if (derivation !== undefined) setting.keep(survivor.receipt(derivation));
  } finally {
    await household.close();
  }
}

async function tell(household: Household, { relay, print }: Setting): Promise<Home> {
  const first = await household.create("first-phone", relay);
  const { words } = await first.makeRecoveryKit();
  print(`Ada starts with one phone, and writes down its recovery kit: ${words.length} words.`);
  const note = await first.encrypt(new TextEncoder().encode("The spare key is under the fern"));
  await untilStatus(first, ({ recoverable }) => recoverable);
  print("The phone encrypts a note.");

  await first.close();
  const laptop = await household.recover("laptop", relay, words);
  print("She loses the phone, and types the words into her laptop.");
  print(`It decrypts the note:                ${await read(laptop, note)}`);

  const phone = await household.add(laptop, "phone");
  const tablet = await household.add(laptop, "tablet");
  print("She adds another phone and a tablet.");

  for (const keyset of ["dkd", "sig"])
    await laptop.makeKey(keyset, { members: ["laptop", "phone", "tablet"], threshold: 2 });
  print("They generate two keys. No device has either; any two can use them.");
  print(`They derive her mail key:            ${await mailKey(laptop)}`);
  print(`They sign a login, verified with:    ${await signLogin(laptop)}`);

  await phone.close();
  await laptop.lost("phone");
  print("She loses that phone too. The other two remove it and reshare both keys.");

  const desktop = await household.add(laptop, "desktop");
  await laptop.reshare("dkd", { members: ["laptop", "tablet", "desktop"], threshold: 3 });
  print("She adds a desktop, and raises the threshold for deriving to three.");
  print(`They derive her mail key:            ${await mailKey(laptop)}`);

  const bea = await household.add(laptop, "bea", "guardian");
  for (const friend of ["cyd", "dan"]) await household.add(laptop, friend, "guardian");
  await laptop.entrust(["dkd", "sig"], { members: ["bea", "cyd", "dan"], threshold: 2 });
  print("Three friends become her guardians. Any two can recover the account.");

  for (const device of [laptop, tablet, desktop]) await device.close();
  const { code, recovered } = await bea.recover();
  const newPhone = await household.join("new-phone", code);
  await recovered;
  print(
    `She loses every device and the words. Her friends compare ${await household.recoveryCode} with her new phone.`,
  );
  print(`It derives her mail key:             ${await mailKey(newPhone)}`);
  print(`It signs a login, verified with:     ${await signLogin(newPhone)}`);
  print(`It decrypts the note:                ${await read(newPhone, note)}`);
  return newPhone;
}

async function read(home: Home, note: Uint8Array): Promise<string> {
  return new TextDecoder().decode(await home.decrypt(note));
}

async function mailKey(home: Home): Promise<string> {
  const { publicKey } = await home.derive({ application: "mail", context: "ada@example.org" });
  return toHex(publicKey).slice(0, 16);
}

async function signLogin(home: Home): Promise<string> {
  const login = {
    purpose: "login",
    message: new TextEncoder().encode("ada"),
    until: "10m",
  } as const;
  const { statement, signature, publicKey } = await home.sign(login);
  if (!verifyStatement(statement, signature, publicKey, statement.until - 1))
    throw new Error("the signature is invalid");
  return `key ${toHex(publicKey).slice(0, 12)}`;
}
