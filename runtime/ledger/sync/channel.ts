/** The transport interface for replication, and an in-process implementation. */

import { soon } from "../../time/wall-clock.ts";
import { Inbox } from "./inbox.ts";

/**
 * A two-way message connection between two devices. It may lose messages, which replication detects
 * and repairs, but must not alter them.
 * @tier advanced
 */
export interface Channel {
  send(bytes: Uint8Array): void;
  /** Calls back for each message from now on. Returns a function that unsubscribes. */
  onMessage(handler: (bytes: Uint8Array) => void): () => void;
  /** Closes the connection at both ends. Messages in transit are dropped. */
  close(): void;
  /** Calls back when either end has closed the connection, or at once if it is already closed. */
  onClose(handler: () => void): void;
}

export interface InProcessOptions {
  /**
   * Schedules the delivery of a message to the channel's other end. By default it runs after the
   * current task.
   */
  readonly deliver?: (task: () => void) => void;
  /**
   * The maximum number of messages in transit per direction; further ones are dropped. Defaults to
   * 4096.
   */
  readonly capacity?: number;
}

/**
 * Returns the two ends of an in-process connection. Messages arrive in order, and by default never
 * synchronously within `send`.
 * @tier advanced
 */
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
    // Deliver one message per task, so that a burst does not starve other work.
    let isDeliveryScheduled = false;
    const deliverNext = (): void => {
      isDeliveryScheduled = queue.length > 1;
      if (isDeliveryScheduled) deliver(deliverNext);
      const bytes = queue.shift();
      if (bytes !== undefined) other.receive(bytes);
    };
    return own.channel({
      send: (bytes) => {
        if (queue.length >= capacity) return;
        queue.push(new Uint8Array(bytes));
        if (!isDeliveryScheduled) deliver(deliverNext);
        isDeliveryScheduled = true;
      },
      close,
    });
  };
  return [end(left, right), end(right, left)];
}
