/** Chooses among the channel keys that are sealed to a recovery kit. Any present or former member can seal one. */
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import type { Member } from "../../../runtime/account/constitution.ts";
import type { Ledger } from "../../../runtime/index.ts";
import { voterIds } from "../account/calls.ts";
import { idsOf, lineageOf } from "../account/sharing.ts";
import { NOTICES_LOG, firstBoardKey } from "../network/channel/board.ts";
import { byPrecedence, commitmentTo, isSignedWith } from "../network/channel/notice.ts";
import type { ChannelNotice } from "../network/channel/notice.ts";
import { logIdOf } from "../network/channel/relay-channel.ts";
import type { ChannelSecret } from "../transport/place.ts";
import type { ChannelKeys } from "./card-log.ts";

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

const MAX_READ = 4;

export function channelsOf(
  ledger: Ledger,
  notices: readonly ChannelNotice[],
  keys: readonly ChannelKeys[],
  boardKey: Uint8Array,
): Channels {
  const reader = { ledger, logId: logIdOf(boardKey, NOTICES_LOG) };
  const everVoters = votersSince(ledger, 0);
  const counted = notices.filter(({ serial }) => serial < notices.length).toSorted(byPrecedence);
  const signed = counted.filter((notice) => {
    const author = everVoters.find(({ id }) => id === notice.from);
    return author !== undefined && isSignedWith(author.signingKey, notice, reader);
  });
  const isValid = ({ from, left }: ChannelNotice): boolean =>
    idsOf(votersSince(ledger, left)).includes(from);
  const secretOf = ({ left, commitment }: ChannelNotice): readonly ChannelSecret[] =>
    keys
      .filter(({ roomKey }) => commitmentTo(roomKey) === commitment)
      .map((key) => ({ ...key, left }));
  const first = keys.filter(({ roomKey }) => equalBytes(firstBoardKey(roomKey), boardKey));
  const valid = [
    ...signed.filter(isValid).flatMap(secretOf),
    ...first.map(({ roomKey }) => ({ roomKey, left: 0 })),
  ];
  // After a manual override, the records are under a key whose announcement the kit cannot verify.
  const unverified = signed.filter((notice) => !isValid(notice));
  const distinct = (all: readonly ChannelSecret[]): readonly Uint8Array[] =>
    [...new Set(all.map(({ roomKey }) => roomKey))].slice(0, MAX_READ);
  const ahead = voterIds({ ledger }).filter((id) => unverified.some(({ from }) => from === id));
  return {
    valid,
    readable: [...new Set([...distinct(valid), ...distinct(unverified.flatMap(secretOf))])],
    ahead,
    shutOutBy: counted.slice(0, 1).flatMap(secretOf).length === 0 ? ahead : [],
  };
}

/** Returns the devices that have had a vote since `left` members had been removed. */
export function votersSince(ledger: Ledger, left: number): readonly Member[] {
  return lineageOf(ledger).flatMap(({ former, voters }) => (former.length >= left ? voters : []));
}
