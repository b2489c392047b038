/** Chooses among the channel keys that are sealed to a recovery kit. Any present or former member can seal one. */
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import type { Member } from "../../../../runtime/account/constitution.ts";
import type { Ledger } from "../../../../runtime/index.ts";
import { voterIds } from "../../account/calls.ts";
import { idsOf, lineageOf } from "../../account/sharing.ts";
import { NOTICES_LOG, firstBoardKey } from "../../network/channel/board.ts";
import { byPrecedence, commitmentTo, isSignedWith } from "../../network/channel/notice.ts";
import type { ChannelNotice } from "../../network/channel/notice.ts";
import { logIdOf } from "../../network/channel/relay-channel.ts";
import type { ChannelSecret } from "../../transport/place.ts";
import type { ChannelKeys } from "../stored/card-log.ts";

export interface Channels {
  /** The keys that a voter of their time has announced, latest first, and then the account's first key. */
  readonly valid: readonly ChannelSecret[];
  /** The keys under which the recovery set may be. A device deletes it under one key only once the next has all. */
  readonly readable: readonly Uint8Array[];
  /** The voters that have announced a key for a removal that the ledger does not show. */
  readonly ahead: readonly string[];
  /** Those voters, if the latest key is not sealed to the kit. That is all it sees of a revocation that it cannot verify. */
  readonly shutOutBy: readonly string[];
}

/** An announcement on the board, as the kit judges it. */
interface Announcement {
  readonly from: string;
  /**
   * `valid`: its signer had a vote at its removal. `unverified`: its signer had lost the vote by
   * then, or the ledger does not show that removal. `forged`: no device that ever voted has signed it.
   */
  readonly verdict: "valid" | "unverified" | "forged";
  /** Absent if the announced key is not sealed to the kit. */
  readonly secret: ChannelSecret | undefined;
}

/** The most keys of one verdict under which the kit looks for the recovery set. */
const MAX_READ = 4;

export function channelsOf(
  ledger: Ledger,
  notices: readonly ChannelNotice[],
  keys: readonly ChannelKeys[],
  boardKey: Uint8Array,
): Channels {
  const announcements = judge(ledger, notices, keys, boardKey);
  const verified = announcements.filter(({ verdict }) => verdict === "valid");
  const unverified = announcements.filter(({ verdict }) => verdict === "unverified");

  const valid = [...secretsIn(verified), ...firstSecretIn(keys, boardKey)];
  // After a manual override, the records are under a key whose announcement the kit cannot verify.
  const readable = [...new Set([...latestKeys(valid), ...latestKeys(secretsIn(unverified))])];

  const ahead = voterIds({ ledger }).filter((id) => unverified.some(({ from }) => from === id));
  const hasLatestKey = announcements[0]?.secret !== undefined;
  return { valid, readable, ahead, shutOutBy: hasLatestKey ? [] : ahead };
}

/** Returns the announcements, latest first. Like a member, it ignores one whose serial is too high. */
function judge(
  ledger: Ledger,
  notices: readonly ChannelNotice[],
  keys: readonly ChannelKeys[],
  boardKey: Uint8Array,
): readonly Announcement[] {
  const reader = { ledger, logId: logIdOf(boardKey, NOTICES_LOG) };
  const everVoters = votersSince(ledger, 0);
  const byCommitment = new Map(keys.map((key) => [commitmentTo(key.channelKey), key]));
  const verdictOn = (notice: ChannelNotice): Announcement["verdict"] => {
    const author = everVoters.find(({ id }) => id === notice.from);
    if (author === undefined || !isSignedWith(author.signingKey, notice, reader)) return "forged";
    return idsOf(votersSince(ledger, notice.left)).includes(author.id) ? "valid" : "unverified";
  };
  return notices
    .filter(({ serial }) => serial < notices.length)
    .toSorted(byPrecedence)
    .map((notice) => {
      const { from, left, commitment } = notice;
      const key = byCommitment.get(commitment);
      return { from, verdict: verdictOn(notice), secret: key && { ...key, left } };
    });
}

function secretsIn(announcements: readonly Announcement[]): readonly ChannelSecret[] {
  return announcements.flatMap(({ secret }) => secret ?? []);
}

/** The account's first key has no announcement, but the board's key is derived from it. */
function firstSecretIn(
  keys: readonly ChannelKeys[],
  boardKey: Uint8Array,
): readonly ChannelSecret[] {
  const first = keys.find(({ channelKey }) => equalBytes(firstBoardKey(channelKey), boardKey));
  return first === undefined ? [] : [{ channelKey: first.channelKey, left: 0 }];
}

function latestKeys(secrets: readonly ChannelSecret[]): readonly Uint8Array[] {
  return [...new Set(secrets.map(({ channelKey }) => channelKey))].slice(0, MAX_READ);
}

/** Returns the devices that have had a vote since `left` members had been removed. */
export function votersSince(ledger: Ledger, left: number): readonly Member[] {
  return lineageOf(ledger).flatMap(({ former, voters }) => (former.length >= left ? voters : []));
}
