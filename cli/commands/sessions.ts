/**
 * `aura sessions`: lists the sessions in a server's store, or opens one in the explorer. It never
 * writes to the store.
 */
import { Option } from "commander";
import type { AddCommand, CommandHost } from "../../codegen/command.ts";
import { readStore } from "../../hosts/server/store/store-reader.ts";
import { counted } from "../../runtime/event/show.ts";
import { wallClock } from "../../runtime/time/wall-clock.ts";
import { between, portNumber } from "../flags/parsers.ts";
import { forceFlag } from "../output/write-file.ts";
import { invalid, secretKeys, storeOf } from "../sessions/access.ts";
import { findSession } from "../sessions/find.ts";
import { keyTable, keyUses } from "../sessions/keys.ts";
import { STATES, listingOf } from "../sessions/listing.ts";
import type { Filter, Listing } from "../sessions/listing.ts";
import { jsonOf, tableOf } from "../sessions/print.ts";
import type { PageFlags } from "../sessions/show.ts";

interface SessionsFlags extends Filter, PageFlags {
  readonly json?: boolean;
  readonly keys?: boolean;
  readonly keyFile?: string;
}

/**
 * Adds `aura sessions`. It exits with 1 if a listing meets sessions that cannot be read, or if
 * `--keys` finds that a session's secret key is missing.
 */
export const addSessions: AddCommand = (program, host, exit) => {
  program
    .command("sessions")
    .argument("<store>", "the store option of serve: a folder, or a postgres:// URL")
    .argument("[id]", "open this session in the explorer")
    .addOption(new Option("--state <state>", "list only these sessions").choices(STATES))
    .option("--protocol <name>", "only sessions of this protocol")
    .option("--user <user>", "list only sessions with this user, by id or name")
    .option("--limit <number>", "the most sessions to list of each state", between(1, 100_000), 20)
    .addOption(new Option("--json", "print the list or the session as JSON").conflicts("out"))
    .addOption(
      new Option("--keys", "count the sessions of each server key").conflicts([
        "state",
        "protocol",
        "user",
        "source",
        "out",
      ]),
    )
    .option(
      "--key-file <file>",
      "a file with the server's keys (or set AURA_SECRET_KEY and AURA_PREVIOUS_KEYS)",
    )
    .option("--source <path>", "the choreography's file or folder (default: search this folder)")
    .option("--out <file>", "write a self-contained HTML file and exit")
    .addOption(
      new Option("--port <number>", "port to listen on").argParser(portNumber).default(0, "any"),
    )
    .option("--no-open", "do not open a browser")
    .option(...forceFlag)
    .action(async (place: string, id: string | undefined, flags: SessionsFlags) => {
      const store = storeOf(place, host.cwd);
      const keys = secretKeys(flags.keyFile, host.cwd);
      if (flags.keys === true) {
        if (id !== undefined)
          throw invalid("--keys takes no value and no session", "Pass only the store");
        const uses = await readStore(store, keys, async (all, stored) =>
          keyUses(all, keys.given, await stored()),
        );
        for (const line of flags.json === true ? [jsonOf({ keys: uses })] : keyTable(uses))
          host.out(line);
        return exit(uses.some(({ sources }) => sources.length === 0) ? 1 : 0);
      }
      if (id === undefined) {
        if ((flags.out ?? flags.source) !== undefined)
          throw invalid("--out and --source need a session", "Pass its id after the store");
        return exit(
          printListing(await readStore(store, keys, (all) => listingOf(all, flags)), flags, host),
        );
      }
      const session = await readStore(store, keys, (all) => findSession(all, id, flags.protocol));
      if (flags.json === true) return host.out(jsonOf(session.entry));
      return (await import("../sessions/show.ts")).showSession(session, now(), flags, host);
    });
};

/** Prints the listing, and returns the exit code: 1 if some sessions could not be read. */
function printListing(listing: Listing, { json }: SessionsFlags, host: CommandHost): 0 | 1 {
  const { sessions, unreadable } = listing;
  if (json === true) host.out(jsonOf(listing));
  else if (sessions.length > 0 || unreadable.length === 0)
    for (const line of tableOf(listing, now())) host.out(line);
  for (const { count, error } of unreadable)
    host.error(`${counted(count, "session")} cannot be read: ${error}`);
  return unreadable.length === 0 ? 0 : 1;
}

function now(): number {
  return wallClock({ epochMs: 1 }).epoch();
}
