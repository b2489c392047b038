/** Implements `Home.makeRecoveryKit`, `checkKit` and `revokeKit`. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { Duration } from "../../../dsl/model/duration.ts";
import { equalBytes, fromHex } from "../../../runtime/crypto/hash.ts";
import { sealingKeyOf } from "../../../runtime/crypto/hpke.ts";
import type { Member } from "../../../runtime/index.ts";
import { OLDEST_RELEASE } from "../../../runtime/ledger/format-support.ts";
import { allKits, kitId } from "../../../runtime/account/kit.ts";
import { epochsOfDuration } from "../../../runtime/time/durations.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { ifDeviceIsLost } from "../account/advice.ts";
import { PEER_WAIT, voterIds } from "../account/calls.ts";
import type { CallOptions } from "../account/calls.ts";
import { WEEK } from "../account/key-change/context.ts";
import {
  issuedKits,
  kitCards,
  kitConsents,
  kitMembers,
  kitsOf,
} from "../account/kit-records/notes.ts";
import { openDataKeys, openKey } from "../account/kits/open-keys.ts";
import { kitSecrets } from "../account/kits/secrets.ts";
import type { KitSecrets } from "../account/kits/secrets.ts";
import { hasEverything, keysOnlyIn } from "../account/kits/status.ts";
import { SEED_BYTES, seedOf, wordsOf } from "../account/kits/words.ts";
import type { KeyChangeOptions } from "../account/options.ts";
import { beforeAdmission } from "../account/recovery/admission.ts";
import { MEMBER, whileMember } from "../account/refusal.ts";
import { readRecords } from "../account/secret-records.ts";
import { idsOf, liveMembers } from "../account/sharing.ts";
import type { RelayConnection } from "../network/account-relay.ts";
import { commitmentTo } from "../network/channel/notice.ts";
import type { DocumentCustody } from "../documents/custody.ts";
import type { DeviceContext } from "../context/device-context.ts";
import {
  READING_RELAY,
  awaitRelease,
  readyAfterReading,
  untilRead,
  callUntil,
} from "../context/waits.ts";
import { boardHash } from "./card-log.ts";
import { withKitView } from "./look-up.ts";
import type { KitView } from "./look-up.ts";
import { noLogsError } from "./relay-visit.ts";
import type { KitUpkeep } from "./upkeep.ts";
import { anySignal } from "../../../runtime/time/signals.ts";
import { throwIfCancelled } from "../folder/folder-mutex.ts";
import type { KitAtRelay } from "../account/kit-records/notes.ts";

/** Options of `Home.makeRecoveryKit`. @tier everyday */
export interface KitOptions extends CallOptions {
  /**
   * How long the account's devices can veto a recovery with this kit: a duration such as `"2d"`.
   * There is none by default. It protects the membership, and not the keys or documents.
   */
  readonly cooldown?: Duration;
}

/** Options of `Home.checkKit`. @tier everyday */
export interface CheckKitOptions extends CallOptions {
  /** The kit whose words are expected, as when a new one replaces another. Those of the account's other kits give `false`. */
  readonly id?: string;
}

/** Options of `Home.revokeKit`. @tier everyday */
export interface RevokeKitOptions extends KeyChangeOptions {
  /** Revokes the kit even if it is the last way to a key of which the devices have too few shares. */
  readonly abandonKeys?: boolean;
}

/** A new recovery kit. Show the words once, and store them nowhere. @tier everyday */
export interface RecoveryKit {
  /** Names the kit in `status().kits` and `revokeKit`. It is no secret. */
  readonly id: string;
  /** 24 words. With the relay's URL, they open every key and document of the account. */
  readonly words: readonly string[];
  /** The relay's URL with its token, to be written down with the words. */
  readonly relay: string;
}

const MAKING = "making a recovery kit";
/** The most epochs that a call waits for a kit's records to reach the relay. */
const UPLOAD_WAIT = 20;
/** The most times that `checkKit` reads the relay. A removal alone changes the account in several steps. */
const CHECK_ROUNDS = 8;

export async function makeRecoveryKit(
  open: DeviceContext,
  options: KitOptions,
): Promise<RecoveryKit> {
  const { ledger, device, time } = open;
  const cooldown = cooldownIn(options, open);
  await readyAfterReading(open, options.signal);
  open.require(MAKING);
  const relay = requireRelay(open);
  await untilRead(open, () => relay.isConnected(), options.signal, PEER_WAIT);
  open.requireOpen();
  throwIfCancelled(options.signal);
  if (!relay.isConnected())
    throw open.error("Timeout", `${MAKING} needs the relay`, "Connect this device, and try again");
  const seed = device.random(SEED_BYTES);
  const { signing, sealing, address } = kitSecrets(seed);
  const sealingKey = await sealingKeyOf(sealing);
  const id = kitId(signing.publicKey, cooldown);
  const member: Member = { id, kind: "guardian", signingKey: signing.publicKey };
  const anchor = await whileMember(open.account, MAKING, options.signal, (signal) =>
    addKit(open, member, signal),
  );
  open.requireOpen();
  const kit = { ledger, time, device: { id, signing } };
  const earlier = ledger.state.roster.earlier.map(({ hash }) => hash);
  const roster = [...earlier.filter((hash) => hash !== anchor), anchor].map(fromHex);
  const board = boardHash(relay.accountChannel.board.key);
  kitCards.write(kit, { roster, maker: device.id, board, address, sealingKey });
  await untilUploaded(open, () => isUploadSettled(open, id), options.signal);
  open.requireOpen("Open it again, call revokeKit for the unfinished kit, and make another");
  if (stateAtRelay(open, id) === "unsent") throw unsentError(open, id);
  issuedKits.write(kit, {});
  relay.accountChannel.storedSets.flush();
  return { id, words: wordsOf(seed), relay: relay.place().url };
}

function cooldownIn(options: KitOptions, open: DeviceContext): number {
  if (typeof options !== "object")
    throw open.error("InvalidInput", "the options are not an object", 'Pass { cooldown: "2d" }');
  const { cooldown = "0s" } = options;
  // A veto triples the cooldown, and the protocol accepts at most 2^32.
  return epochsOfDuration("cooldown", cooldown, open.time, { min: 0, max: 2 ** 30 });
}

function unsentError(open: DeviceContext, id: string): ProtocolError {
  const again = `call revokeKit for the unfinished ${id}, and make another`;
  if (open.relay?.accountChannel.storedSets.isRefused !== true)
    return open.error(
      "Timeout",
      "the kit has not reached the relay",
      `Connect this device, ${again}`,
    );
  return new ProtocolError({
    code: "Storage",
    reason: "LimitExceeded",
    what: "the kit is not stored: the account is over its quota at the relay",
    todo: `Have the quota raised or remove documents, ${again}`,
    where: { device: open.device.id },
  });
}

/** Has the account vote for the kit, and returns the hash of the constitution that adds it. */
async function addKit(open: DeviceContext, kit: Member, signal: AbortSignal): Promise<string> {
  const { ledger, time } = open;
  for (let isFirst = true; ; isFirst = false) {
    const { hash } = ledger.state.constitution;
    const members = idsOf(liveMembers(ledger));
    await awaitRelease(open, MAKING, members, OLDEST_RELEASE, signal);
    await requireQuorum(open, signal);
    if (isFirst) kitConsents.write(open, { signingKey: kit.signingKey });
    try {
      const expires = time.epoch() + WEEK;
      return (await open.account.keeper.change({ add: [kit] }, { signal, expires })).hash;
    } catch (error) {
      // If another change was adopted first, loop to propose this one on top of it.
      if (signal.aborted || open.isClosed || ledger.state.constitution.hash === hash) throw error;
    }
  }
}

async function requireQuorum(open: DeviceContext, signal: AbortSignal): Promise<void> {
  const { ledger, device, network } = open;
  const offline = (): readonly string[] =>
    voterIds(open).filter((id) => id !== device.id && !network.connected.includes(id));
  const hasQuorum = (): boolean =>
    voterIds(open).length - offline().length >= ledger.state.constitution.quorum;
  const describe = () => ({ kind: "call", subject: MAKING, waitingFor: offline() });
  const isOnline = await callUntil(open, hasQuorum, PEER_WAIT, describe, signal);
  open.requireOpen();
  throwIfCancelled(signal);
  if (isOnline) return;
  throw open.error(
    "Timeout",
    `${MAKING} needs the consent of ${ledger.state.constitution.quorum} devices, and ${offline().join(", ")} did not come online`,
    `Bring them online, and try again. ${ifDeviceIsLost(open.account)}`,
    offline(),
  );
}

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

/** Removes the kit, and waits until the relay shows that, and briefly for a new channel key. */
export async function revokeKit(
  open: DeviceContext,
  upkeep: KitUpkeep,
  id: string,
  { abandonKeys, ...options }: RevokeKitOptions,
): Promise<void> {
  const account = await readyAfterReading(open, options.signal);
  open.require("revoking a recovery kit");
  const { ledger, relay } = open;
  if (!idsOf(allKits(ledger.state.constitution)).includes(id))
    throw open.error(
      "InvalidInput",
      "the account has no recovery kit with this id",
      `Pass one of these ids: ${idsOf(kitMembers(ledger)).join(", ") || "there are none"}`,
    );
  if (abandonKeys !== true) requireSpareKit(open, id);
  await account.keyChanges.removeDevice(id, options);
  const isDone = (): boolean =>
    relay?.place().left === ledger.state.constitution.former.length &&
    account.dataKeys.currentIds().length > 0 &&
    relay.accountChannel.storedSets.isComplete &&
    upkeep.isIdle;
  await untilUploaded(open, isDone, options.signal);
  if (upkeep.hasRevoked(id)) return;
  throwIfCancelled(options.signal);
  const todo = "Keep this device online, and call revokeKit again";
  open.requireOpen(`Open it again. ${todo}`);
  throw open.error(
    "Timeout",
    `${id} is removed, but the relay does not have that yet, so its words still work`,
    todo,
  );
}

function requireSpareKit(open: DeviceContext, id: string): void {
  const keysets = keysOnlyIn(open.account, id);
  if (keysets.length === 0) return;
  const recovery =
    stateAtRelay(open, id) === "diverged"
      ? "and without lost, which gives it the account as it was before the kit fell behind"
      : "and lost: []";
  throw open.error(
    "InvalidState",
    `only ${id} can still bring back ${keysets.join(", ")}`,
    `First call recoverAccount on a new device, with its words ${recovery}. Or pass abandonKeys: true (in aura device: revoke-kit ${id} abandonKeys), and then call replaceKey for each`,
  );
}

function stateAtRelay(open: DeviceContext, id: string): KitAtRelay {
  const kit = kitsOf(open.ledger).find((one) => one.id === id);
  return kit === undefined ? "unsent" : open.account.home.kitAtRelay(kit);
}

/** Returns true if the relay has all that the kit needs, or no upload would help. */
function isUploadSettled(open: DeviceContext, id: string): Awaitable<boolean> {
  const context = open.account;
  const state = stateAtRelay(open, id);
  return (
    state === "diverged" || (state === "stored" && hasEverything(context, context.dataKeys, id))
  );
}

/** Waits for the condition while the relay is connected, and uploads the recovery set meanwhile without its usual delay. */
async function untilUploaded(
  open: DeviceContext,
  condition: () => Awaitable<boolean>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { relay } = open;
  relay?.accountChannel.storedSets.flush();
  const mayStop = (): Awaitable<boolean> => {
    if (relay?.isConnected() !== true) return true;
    const { storedSets } = relay.accountChannel;
    // Each refusal wakes this wait, so the set's own backoff must pace the retries.
    if (!storedSets.isRefused) storedSets.flush();
    return condition();
  };
  return untilShown(open, mayStop, signal);
}

/** Waits briefly for the condition, and shows that in `status().pending`. */
async function untilShown(
  open: DeviceContext,
  condition: () => Awaitable<boolean>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { time } = open;
  const mayStop = (): Awaitable<boolean> => open.isClosed || condition();
  const watch = (wake: () => void): (() => void) => {
    const stops = [open.watch(wake), open.reconciler.watch(wake)];
    return () => stops.forEach((stop) => stop());
  };
  const deadline = { time, epoch: time.epoch() + UPLOAD_WAIT };
  await waitUntil(mayStop, { watch, deadline, signal }).finally(
    open.reconciler.show(() => READING_RELAY),
  );
}

function requireRelay({ relay }: DeviceContext): RelayConnection {
  if (relay?.client.logs?.() === undefined) throw noLogsError();
  return relay;
}
