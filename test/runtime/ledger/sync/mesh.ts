/** Replicas that are connected in one process, and deliver when the test says so. */

import { readFrame } from "../../../../runtime/ledger/sync/sync-frames.ts";
import { replicate } from "../../../../runtime/ledger/sync/replicator.ts";
import { type Channel, inProcessChannel } from "../../../../runtime/ledger/sync/channel.ts";
import { emptyLedger } from "../fixtures.ts";

export const NAMES = ["alice", "bob", "carol", "dave", "erin"];

/** Deliveries in the order of sending, run by hand. */
export function mailbox() {
  const tasks: (() => void)[] = [];
  return {
    deliver: (task: () => void): void => void tasks.push(task),
    settle: (): void => {
      for (let count = 0; tasks.length > 0; count += 1) {
        if (count > 100_000) throw new Error("the replicas never fall silent");
        tasks.shift()?.();
      }
    },
  };
}

/** Passes frames on as often as it is told to, and lists what was passed on by kind. */
export function tapped(
  channel: Channel,
  kinds: string[],
  copies: (kind: string) => number,
): Channel {
  return {
    ...channel,
    send: (bytes) => {
      const reading = readFrame(bytes);
      const kind = reading.ok ? reading.frame.kind : "unreadable";
      for (let left = copies(kind); left > 0; left -= 1) {
        kinds.push(kind);
        channel.send(bytes);
      }
    },
  };
}

interface MeshOptions {
  readonly passes?: (kind: string) => boolean;
  /** How often a frame arrives. */
  readonly copies?: (kind: string) => number;
  readonly linked?: (left: number, right: number) => boolean;
}

/** Connected replicas: all with all, unless told otherwise. */
export function mesh(
  count: number,
  { passes = () => true, copies, linked = () => true }: MeshOptions = {},
) {
  const { deliver, settle } = mailbox();
  const ledgers = NAMES.slice(0, count).map(() => emptyLedger());
  const kinds: string[] = [];
  const often = copies ?? ((kind) => Number(passes(kind)));
  let sent = 0;
  const counted = (channel: Channel): Channel =>
    tapped(
      { ...channel, send: (bytes) => ((sent += bytes.length), channel.send(bytes)) },
      kinds,
      often,
    );
  const replicators = ledgers.flatMap((left, i) =>
    ledgers.flatMap((right, j) => {
      if (j <= i || !linked(i, j)) return [];
      const [a, b] = inProcessChannel({ deliver });
      return [
        replicate(left, counted(a), NAMES[j] ?? ""),
        replicate(right, counted(b), NAMES[i] ?? ""),
      ];
    }),
  );
  const reconcile = (): void => {
    for (const replicator of replicators) replicator.reconcile();
    settle();
  };
  settle();
  return { ledgers, replicators, kinds, bytes: () => sent, settle, reconcile };
}
