/**
 * Tells the story of an account through the public methods of `Home`: keys, a lost device,
 * guardians and a recovery.
 */
import type { Home } from "aura-choreography";
import { verifyStatement } from "aura-choreography";
import { toHex } from "aura-choreography/runtime";
import type { Observer, Receipt } from "aura-choreography/runtime";
import { Household } from "./household.ts";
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
  const laptop = await household.create("laptop", relay);
  const phone = await household.add(laptop, "phone");
  const tablet = await household.add(laptop, "tablet");
  print("Ada's laptop, phone and tablet form an account.");

  for (const keyset of ["dkd", "sig"])
    await laptop.makeKey(keyset, { members: ["laptop", "phone", "tablet"], threshold: 2 });
  print("They generate two keys. No device has either; any two can use them.");
  print(`They derive her mail key:            ${await mailKey(laptop)}`);
  print(`They sign a login, verified with:    ${await signLogin(laptop)}`);
  const note = await phone.encrypt(new TextEncoder().encode("The spare key is under the fern"));
  print("The phone encrypts a note.");

  await phone.close();
  await laptop.lost("phone");
  print("She loses the phone. The other two remove it and reshare both keys.");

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
    `She loses every device. Her friends compare ${await household.recoveryCode} with her new phone.`,
  );
  print(`It derives her mail key:             ${await mailKey(newPhone)}`);
  print(`It signs a login, verified with:     ${await signLogin(newPhone)}`);
  print(
    `It decrypts the note:                ${new TextDecoder().decode(await newPhone.decrypt(note))}`,
  );
  return newPhone;
}

async function mailKey(home: Home): Promise<string> {
  const { publicKey } = await home.derive({ application: "mail", context: "ada@example.org" });
  return toHex(publicKey).slice(0, 16);
}

async function signLogin(home: Home): Promise<string> {
  const login = { purpose: "login", message: new TextEncoder().encode("ada"), until: 4e9 };
  const { statement, signature, publicKey } = await home.sign(login);
  if (!verifyStatement(statement, signature, publicKey, login.until - 1))
    throw new Error("the signature is invalid");
  return `key ${toHex(publicKey).slice(0, 12)}`;
}
