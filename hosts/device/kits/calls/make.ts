/** Implements `Home.makeRecoveryKit`. */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import type { Duration } from "../../../../dsl/model/duration.ts";
import { fromHex } from "../../../../runtime/crypto/hash.ts";
import { sealingKeyOf } from "../../../../runtime/crypto/hpke.ts";
import type { Member } from "../../../../runtime/index.ts";
import { OLDEST_RELEASE } from "../../../../runtime/ledger/format-support.ts";
import { kitId } from "../../../../runtime/account/kit.ts";
import { epochsOfDuration } from "../../../../runtime/time/durations.ts";
import { ifDeviceIsLost } from "../../account/advice.ts";
import { PEER_WAIT, voterIds } from "../../account/calls.ts";
import type { CallOptions } from "../../account/calls.ts";
import { WEEK } from "../../account/key-change/context.ts";
import { issuedKits, kitCards, kitConsents } from "../../account/kit-records.ts";
import { kitSecrets } from "../paper/secrets.ts";
import { SEED_BYTES, wordsOf } from "../paper/words.ts";
import { whileMember } from "../../account/refusal.ts";
import { idsOf, liveMembers } from "../../account/sharing.ts";
import type { DeviceContext } from "../../context/device-context.ts";
import { awaitRelease, readyAfterReading, untilRead, callUntil } from "../../context/waits.ts";
import { boardHash } from "../stored/card-log.ts";
import { throwIfCancelled } from "../../folder/folder-mutex.ts";
import { isUploadSettled, requireRelay, stateAtRelay, untilUploaded } from "./upload.ts";

/** Options of `Home.makeRecoveryKit`. @tier everyday */
export interface KitOptions extends CallOptions {
  /**
   * How long the account's devices can veto a recovery with this kit: a duration such as `"2d"`.
   * There is none by default. It protects the membership, and not the keys or documents.
   */
  readonly cooldown?: Duration;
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
