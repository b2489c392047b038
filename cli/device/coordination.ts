/**
 * The `aura device` commands for locks and counters that an account's devices share, and for
 * presence tickets, which are expiring credentials for one device.
 */
import type { OwnLock } from "../../hosts/device/index.ts";
import { parseDuration, fromPastedCode, toBase64Url } from "./command.ts";
import type { CommandContext, Commands } from "./command.ts";

export function lockCommands({ home, print }: CommandContext): Commands {
  const locks = new Map<string, OwnLock>();
  return {
    lock: {
      usage: "<operation> [majority] [lease]",
      summary:
        "take a lock for a lease such as 1h (default: 10m); with majority, two devices of three can grant it",
      run: async ({ words: [operation = "", ...options], signal }) => {
        const lease = options.find((word) => word !== "majority") ?? "10m";
        const lock = await home.lock(operation, {
          lease: parseDuration("lease", lease),
          majority: options.includes("majority"),
          signal,
        });
        locks.set(operation, lock);
        lock.signal.addEventListener("abort", () => {
          if (locks.get(operation) === lock && locks.delete(operation))
            print(`The ${operation} lock has ended.`);
        });
        print(
          `${home.id} holds the ${operation} lock for up to ${lease.replace(/\d$/, "$&s")}. Type unlock ${operation} to release it.`,
        );
      },
    },
    unlock: {
      usage: "<operation>",
      summary: "release a lock",
      run: ({ words: [operation = ""] }) => {
        locks.get(operation)?.release();
        print(locks.delete(operation) ? "The lock is released." : "This device has no such lock.");
      },
    },
    count: {
      usage: "<name> [size]",
      summary: "take the next value of a counter, or a range of values",
      run: async ({ words: [name = "", wanted], signal }) => {
        const { first, size } = await home.count(
          name,
          wanted === undefined ? { signal } : { signal, size: Number(wanted) },
        );
        print(size === 1 ? `${name}: ${first}` : `${name}: ${first} to ${first + size - 1}`);
      },
    },
  };
}

export function ticketCommands({ home, print }: CommandContext): Commands {
  return {
    ticket: {
      usage: "[lifetime]",
      summary: "issue a presence ticket for this device, for a lifetime such as 10m (default: 1h)",
      run: async ({ words: [lifetime = "1h"] }) => {
        const ticket = await home.issueTicket({ lifetime: parseDuration("lifetime", lifetime) });
        print(`Ticket: ${toBase64Url(ticket)}`);
      },
    },
    "check-ticket": {
      usage: "<ticket>",
      summary: "verify a presence ticket",
      run: async ({ text, signal }) => {
        const { device, expires } = await home.checkTicket(fromPastedCode(text), { signal });
        print(`The ticket of ${device} is valid until ${expires}.`);
      },
    },
    "revoke-tickets": {
      usage: "",
      summary: "invalidate all presence tickets",
      run: async ({ signal }) => {
        await home.revokeTickets({ signal });
        print("All tickets are revoked.");
      },
    },
  };
}
