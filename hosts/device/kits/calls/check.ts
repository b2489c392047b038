/** Implements `Home.checkKit`. */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { allKits } from "../../../../runtime/account/kit.ts";
import type { CallOptions } from "../../account/calls.ts";
import { openDataKeys, openKey } from "../reading/open-keys.ts";
import { kitSecrets } from "../paper/secrets.ts";
import type { KitSecrets } from "../paper/secrets.ts";
import { seedOf } from "../paper/words.ts";
import { beforeAdmission } from "../../account/recovery/admission.ts";
import { MEMBER } from "../../account/refusal.ts";
import { readRecords } from "../../account/secret-records.ts";
import { idsOf } from "../../account/sharing.ts";
import { commitmentTo } from "../../network/channel/notice.ts";
import type { DocumentCustody } from "../../documents/custody.ts";
import type { DeviceContext } from "../../context/device-context.ts";
import { readyAfterReading } from "../../context/waits.ts";
import { withKitView } from "../reading/look-up.ts";
import type { KitView } from "../reading/look-up.ts";
import { anySignal } from "../../../../runtime/time/signals.ts";
import { throwIfCancelled } from "../../folder/folder-mutex.ts";
import { isUploadSettled, requireRelay, untilShown, untilUploaded } from "./upload.ts";

/** Options of `Home.checkKit`. @tier everyday */
export interface CheckKitOptions extends CallOptions {
  /** The kit whose words are expected, as when a new one replaces another. Those of the account's other kits give `false`. */
  readonly id?: string;
}

/** The most times that the relay is read. A removal alone changes the account in several steps. */
const CHECK_ROUNDS = 8;

export async function checkKit(
  open: DeviceContext,
  documents: DocumentCustody,
  words: string | readonly string[],
  { id, signal }: CheckKitOptions,
): Promise<boolean> {
  const secrets = kitSecrets(seedOf(words));
  await readyAfterReading(open, signal);
  for (let round = 1; round <= CHECK_ROUNDS; round += 1) {
    open.require("checking a recovery kit", MEMBER);
    const kit = kitOf(open, secrets);
    if (open.ledger.state.member(kit) === undefined || (id ?? kit) !== kit) return false;
    const relay = requireRelay(open);
    await untilUploaded(open, () => isUploadSettled(open, kit), signal);
    const before = await circumstances(open, kit);
    const finding = await examine(open, documents, secrets, signal);
    if (finding === "everything") return true;
    // The relay is read log by log, so a lack counts only if nothing has changed meanwhile.
    const hasChanged = async (): Promise<boolean> => (await circumstances(open, kit)) !== before;
    if (finding === "newer" || !relay.isConnected()) await untilShown(open, hasChanged, signal);
    open.requireOpen();
    throwIfCancelled(signal);
    if (!(await hasChanged())) return false;
  }
  throw open.aborted(
    "Conflict",
    "the account kept changing while the kit was checked",
    "Try again",
  );
}

/** Returns the id of the present or former kit that has these secrets. */
function kitOf({ ledger }: DeviceContext, { signing }: KitSecrets): string {
  const kit = allKits(ledger.state.constitution).find(({ signingKey }) =>
    equalBytes(signingKey, signing.publicKey),
  );
  if (kit !== undefined) return kit.id;
  throw new ProtocolError({
    code: "InvalidInput",
    reason: "OtherAccount",
    what: "the words are valid, but are not those of a kit of this account",
    todo: "Enter the words that makeRecoveryKit has returned for this account",
  });
}

/** Identifies what the kit's view is compared with, and how much of that the relay has. */
async function circumstances(open: DeviceContext, kit: string): Promise<string> {
  const relay = requireRelay(open);
  const { url, channelKey } = relay.place();
  const facts = [
    open.ledger.state.constitution.hash,
    url,
    commitmentTo(channelKey),
    relay.isConnected(),
    relay.accountChannel.isSuperseded,
    dataKeyIds(open),
    isUploadSettled(open, kit),
  ];
  return JSON.stringify(await Promise.all(facts.map(async (fact) => fact)));
}

/** What the words open at the relay. `newer`: the relay has a change that this device lacks. */
type Finding = "everything" | "less" | "newer";

async function examine(
  open: DeviceContext,
  documents: DocumentCustody,
  secrets: KitSecrets,
  signal: AbortSignal | undefined,
): Promise<Finding> {
  const stop = signal === undefined ? open.closing : anySignal([signal, open.closing]);
  const options = { connect: open.connectTo.bind(open), time: open.time, signal: stop };
  const compare = async (view: KitView): Promise<Finding> => {
    if (await opensAll(open, view)) return "everything";
    const isNewer =
      view.ledger.state.constitution.height > open.ledger.state.constitution.height ||
      view.place.left > requireRelay(open).place().left;
    return isNewer ? "newer" : "less";
  };
  const finding = await withKitView(
    requireRelay(open).place().url,
    secrets,
    options,
    compare,
  ).catch((error: unknown): Finding => {
    open.requireOpen();
    if (error instanceof ProtocolError && error.code === "NotAdmitted") return "less";
    throw error;
  });
  const hasDocuments = await documents.verify(signal);
  open.requireOpen();
  throwIfCancelled(signal);
  return finding === "everything" && !hasDocuments ? "less" : finding;
}

/** Returns the ids of the data keys that this device has, or that a voter has announced. */
async function dataKeyIds(open: DeviceContext): Promise<readonly string[]> {
  const context = open.account;
  const announced = readRecords(context, "NewDataKey").filter(({ isByVoter }) => isByVoter);
  return idsOf([...announced, ...(await context.dataKeys.all())]);
}

/** Returns true if the kit finds this device's membership and channel, and opens every key. */
async function opensAll(open: DeviceContext, view: KitView): Promise<boolean> {
  // A recovery's new device is no member for the kit until that recovery commits.
  const { hash, keys } = (beforeAdmission(open.ledger) ?? open.ledger.state).constitution;
  if (view.ledger.state.constitution.hash !== hash) return false;
  if (!equalBytes(view.place.channelKey, requireRelay(open).place().channelKey)) return false;
  for (const key of keys) if ((await openKey(view, key)) === undefined) return false;
  const opened = idsOf(await openDataKeys(view));
  return (await dataKeyIds(open)).every((id) => opened.includes(id));
}
