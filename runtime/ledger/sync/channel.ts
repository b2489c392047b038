/** A connection between two devices: whole messages, both ways. */

import { soon } from "../../time/wall-clock.ts";
import { Inbox } from "./inbox.ts";

/** Messages may be lost, but not altered: what is on top detects loss and repairs it. @tier advanced */
export interface Channel {
  send(bytes: Uint8Array): void;
  /** Calls back for each message from now on. Returns how to stop. */
  onMessage(handler: (bytes: Uint8Array) => void): () => void;
  /** Ends the connection at both ends. Messages under way are dropped. */
  close(): void;
  /** Calls back when the connection has ended, whoever has ended it; at once where it has already. */
  onClose(handler: () => void): void;
}

/** @tier advanced */
export interface InProcessOptions {
  /** Runs a delivery later: after the current task where not given. */
  readonly deliver?: (task: () => void) => void;
  /** Messages under way in one direction; more are dropped. 4096 where not given. */
  readonly capacity?: number;
}

/** Two ends of one connection inside a process. Messages arrive in order, never within `send`. @tier advanced */
export function inProcessChannel(options: InProcessOptions = {}): readonly [Channel, Channel] {
  const { deliver = soon, capacity = 4096 } = options;
  const left = new Inbox();
  const right = new Inbox();
  const close = (): void => {
    left.close();
    right.close();
  };
  const end = (own: Inbox, other: Inbox): Channel => {
    const queue: Uint8Array[] = [];
    // One at a time: a burst of messages leaves time for others.
    let isWaiting = false;
    const deliverNext = (): void => {
      isWaiting = queue.length > 1;
      if (isWaiting) deliver(deliverNext);
      const bytes = queue.shift();
      if (bytes !== undefined) other.receive(bytes);
    };
    return own.channel({
      send: (bytes) => {
        if (queue.length >= capacity) return;
        queue.push(new Uint8Array(bytes));
        if (!isWaiting) deliver(deliverNext);
        isWaiting = true;
      },
      close,
    });
  };
  return [end(left, right), end(right, left)];
}
