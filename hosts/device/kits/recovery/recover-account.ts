/** Sets up a new device's folder from a recovery kit's words. `recovery.ts` does the rest. */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import type { ProtocolErrorReason } from "../../../../dsl/errors/errors.ts";
import { recoveringRoster } from "../../../../protocols/recovery/account.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { publicSide } from "../../../../runtime/index.ts";
import type { AccountRoster, Device, TimeSource } from "../../../../runtime/index.ts";
import { memberAgain } from "../../../../runtime/membership/voting-memory.ts";
import { voterIds } from "../../account/calls.ts";
import { kitSecrets } from "../paper/secrets.ts";
import { seedOf } from "../paper/words.ts";
import { switchNotes, switchesNotYetAt } from "../../account/recovery-set/relay-switches.ts";
import { idsOf, requireNames } from "../../account/sharing.ts";
import { connectClient } from "../../network/connect.ts";
import { readAddress } from "../../transport/pasted.ts";
import { joinWith } from "../../folder/create.ts";
import type { Admission, JoiningFolder } from "../../folder/create.ts";
import { defaultTime } from "../../folder/options.ts";
import { platformOf } from "../../folder/platform.ts";
import { revoked, withKitView } from "../reading/look-up.ts";
import type { KitView } from "../reading/look-up.ts";
import { noLogsError } from "../reading/relay-visit.ts";
import type { VisitOptions } from "../reading/relay-visit.ts";
import { saveSeed } from "./seed.ts";

/** What `recoverAccount` needs. @tier everyday */
export interface KitWords {
  /** The URL of the account's relay, or of one that it has moved away from. */
  readonly relay: string;
  /** The kit's 24 words, as a list or as typed. They may be numbered, case and punctuation do not matter, and four letters of each are enough. */
  readonly words: string | readonly string[];
  /** Ids of the members to remove. By default, all devices. */
  readonly lost?: readonly string[] | undefined;
}

/**
 * Sets up a new device from a recovery kit. `Home.open` then recovers the account, which `status().recoveries` shows.
 * The device stores the words, protected like its keys, until that has ended. If it fails, call this again with the same folder and name.
 *
 * @param id a name that the account has never used
 * @throws ProtocolError `InvalidInput` for wrong words, a used name or a wrong `lost`; `NotAdmitted` if the relay does not know the
 *   kit, or it was revoked; `InvalidState` if the folder has an account, or the relay is unreachable or refuses the token
 * @tier everyday
 */
export async function recoverAccount(
  home: JoiningFolder,
  id: string,
  kit: KitWords,
  time: TimeSource = defaultTime(),
): Promise<void> {
  // The spread lets a missing argument fail as missing words.
  const { relay, words, lost } = { ...kit };
  const seed = seedOf(words);
  const url = readAddress(relay, home);
  if (!Array.isArray(lost ?? []))
    throw invalid("lost is not a list", 'Pass lost: ["phone"], or leave it out if all are lost');
  requireNames("lost", lost ?? [], "UnknownDevice");
  if (home.relayAdapter !== undefined) throw noLogsError();
  const connect: VisitOptions["connect"] = (at, onError) =>
    connectClient(at, { connect: platformOf(home).connect, onError });
  await joinWith(home, id, ({ device, unfinished }) =>
    withKitView(url, kitSecrets(seed), { connect, time, signal: home.signal }, async (view) => {
      const stored = { seed, url: view.place.url, lost: lostMembers(view, lost) };
      const finish: Admission["finish"] = async (store) => saveSeed(store, stored);
      const own = view.ledger.state.member(id)?.signingKey ?? new Uint8Array();
      // This folder's earlier attempt has committed, and only needs the seed to get the keys.
      if (unfinished !== undefined && equalBytes(own, device.signing.publicKey))
        return { ...unfinished, finish };
      requireUnrevoked(view, lost);
      requireLatest(view, stored.lost);
      await requireCurrentRelay(view);
      return { roster: await admit(view, device), place: view.place, finish };
    }),
  );
}

/** Adds the device without a vote. Its voting key starts at the second of the recovery's two constitutions. */
async function admit({ ledger }: KitView, device: Device): Promise<AccountRoster> {
  const { members, former, height } = ledger.state.constitution;
  if (idsOf([...members, ...former]).includes(device.id))
    throw invalid(
      `the account has had a member named ${device.id}`,
      "Choose a name that it has never used, even if the device is the same",
      "NameTaken",
    );
  const roster = recoveringRoster(ledger, [publicSide(device)]);
  await memberAgain(device, height + 2);
  return roster;
}

function lostMembers({ id: kit, ledger }: KitView, lost?: readonly string[]): readonly string[] {
  const { members, former } = ledger.state.constitution;
  const voters = voterIds({ ledger });
  const known = new Set(idsOf([...members, ...former]));
  // The list is not quoted, in case it holds the words.
  const at = lost?.findIndex((id) => id === kit || !known.has(id)) ?? -1;
  if (at < 0) return idsOf(members).filter((id) => (lost ?? voters).includes(id));
  throw invalid(
    `entry ${at + 1} of lost is not a device of the account`,
    `Name the lost ones among ${voters.join(", ")}`,
    "UnknownDevice",
  );
}

/** Throws if the kit seems revoked. One stolen device can feign that, so naming it in `lost` overrules it. */
function requireUnrevoked({ id, shutOutBy }: KitView, lost: readonly string[] = []): void {
  const by = shutOutBy.filter((device) => !lost.includes(device));
  if (by.length > 0)
    throw revoked(id, by, ". If a thief made that change, name that device in lost");
}

/** Throws if a device that stays has a membership that the kit cannot verify, and so could not follow. */
function requireLatest({ ahead }: KitView, lost: readonly string[]): void {
  const missing = ahead.filter((id) => !lost.includes(id));
  if (missing.length === 0) return;
  throw new ProtocolError({
    code: "InvalidState",
    what: `${missing.join(", ")} adopted a membership change that this kit cannot verify, such as a manual override`,
    todo: "Make a new kit on that device, and use its words. If the device is lost too, name it in lost",
    missing,
  });
}

/** Throws if every device has been opened with another relay since, so that this one is out of date. */
async function requireCurrentRelay({ ledger, readMailbox }: KitView): Promise<void> {
  const notes = (await readMailbox()).filter(switchNotes.matches).map(({ bytes }) => bytes);
  ledger.receive(notes, []);
  if (voterIds({ ledger }).some((id) => switchesNotYetAt(ledger, id, "arrived").length === 0))
    return;
  throw new ProtocolError({
    code: "NotAdmitted",
    reason: "UnknownKit",
    what: "the account's devices have left this relay, so it lacks their later data",
    todo: "Pass the URL that they were last opened with",
  });
}

function invalid(what: string, todo: string, reason?: ProtocolErrorReason): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", reason, what, todo });
}
