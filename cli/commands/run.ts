/**
 * `aura run`: plays a role of a protocol in this terminal. The other roles run in other terminals
 * on this machine, each with a temporary account.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Home, createAccount } from "../../hosts/device/index.ts";
import type { Policy } from "../../hosts/device/index.ts";
import { requireKeyless } from "../../runtime/session/keys/pin.ts";
import { requireAccountless } from "../../runtime/session/parties/requirements.ts";
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";
import type { AddCommand, CommandHost } from "../../codegen/command.ts";
import { onDisk } from "../../codegen/files/text-file.ts";
import { ProtocolError, rejected } from "../../dsl/index.ts";
import { printable } from "../../runtime/event/show.ts";
import type { SessionRun } from "../../runtime/index.ts";
import { requireParams } from "../../runtime/session/open/arguments.ts";
import { uncheckedParamsError } from "../../runtime/session/open/unchecked-params.ts";
import { expectCurrent } from "../loading/stale-scripts.ts";
import { between, deviceCount } from "../flags/parsers.ts";
import { untilInterrupted } from "../terminal/interrupt.ts";
import { loadProtocol } from "../loading/load.ts";
import type { ActionsByRole } from "../loading/contract-actions.ts";
import { actionsToPlay } from "../loading/played-actions.ts";
import { paramsFromJson, paramsNotes } from "../loading/json-params.ts";
import { readJson } from "../flags/json.ts";
import { Lobby } from "../run/lobby.ts";
import { castOf, invalid } from "../run/seats.ts";
import { actionsOption } from "../flags/trial.ts";

interface RunFlags {
  readonly role: string;
  readonly params?: string;
  readonly inputs?: string;
  readonly actions?: readonly string[];
  readonly protocol?: string;
  readonly port: number;
  /**
   * The minimum number of terminals to wait for, so that a role with several players can get more
   * than one.
   */
  readonly terminals: number;
}

/** This terminal's part in the session: its roles, and what it needs to play them. */
interface Part {
  readonly protocol: AnyProtocol;
  readonly roles: string[];
  readonly params: unknown;
  readonly inputs: unknown;
  readonly actions: ActionsByRole | undefined;
  readonly terminals: number;
  readonly signal: AbortSignal;
}

const refusal = rejected("NoKeys", "a temporary account has no keys");
/**
 * Refuses every request that involves an account's keys or members, which a temporary account does
 * not use.
 */
const policy: Policy = {
  change: () => false,
  derive: () => refusal,
  reshare: () => refusal,
  sign: () => refusal,
};

/** Adds `aura run`, which exits with 1 if the session fails. */
export const addRun: AddCommand = (program, host, exit) => {
  program
    .command("run")
    .argument("<file>", "a choreography, its folder, or a generated protocol")
    .requiredOption("--role <roles>", "the role to play, or several separated by commas")
    .option("--params <json>", "the session's params, or @file; one terminal is enough")
    .option("--inputs <json>", "this terminal's private inputs, or @file")
    .addOption(actionsOption())
    .option("--protocol <name>", "the protocol to run, if there are several")
    .option(
      "--terminals <count>",
      "wait for at least so many terminals, to fill a family",
      deviceCount,
      1,
    )
    .option("--port <port>", "the local port at which the terminals meet", between(1, 65_535), 4713)
    .action(async (file: string, flags: RunFlags) => {
      const params = readJson("--params", flags.params, host.cwd);
      const inputs = readJson("--inputs", flags.inputs, host.cwd);
      expectCurrent(file, host.cwd);
      const protocol = await loadProtocol(file, flags.protocol, host.cwd);
      const roles = [...new Set(flags.role.split(",").map((role) => role.trim()))];
      const unknown = roles.find((role) => !Object.hasOwn(protocol.roles, role));
      if (unknown !== undefined)
        throw invalid(
          `${protocol.name} has no role '${unknown}'`,
          `Choose from ${Object.keys(protocol.roles).join(", ")}`,
        );
      requireAccountless(protocol);
      requireKeyless(protocol, "aura run");
      if (protocol.uncheckedParams === true)
        throw uncheckedParamsError(protocol.name, "any terminal");
      if (params !== undefined) {
        requireParams(protocol, paramsOf(protocol, params));
        const taker = { protocol: protocol.name, params: protocol.params };
        for (const note of paramsNotes(taker, params)) host.error(note);
      }
      const actions = await actionsToPlay(protocol, roles, { file, modules: flags.actions }, host);
      const interrupt = new AbortController();
      void untilInterrupted().then(() => interrupt.abort("its terminal was interrupted"));
      const part = {
        protocol,
        roles,
        params,
        inputs,
        actions,
        terminals: flags.terminals,
        signal: interrupt.signal,
      };
      if (!(await inTemporaryAccount(part, flags.port, host))) exit(1);
    });
};

/**
 * Creates a throwaway account, plays the roles, and deletes it again. Returns true if the session
 * completed.
 */
async function inTemporaryAccount(part: Part, port: number, host: CommandHost): Promise<boolean> {
  const root = onDisk(`the temporary folder ${tmpdir()}`, () =>
    mkdtempSync(join(tmpdir(), "aura-run-")),
  );
  const folder = join(root, "device");
  const name = /[a-z][a-z0-9]{0,14}/.exec(part.roles.join().toLowerCase())?.[0] ?? "terminal";
  let lobby: Lobby | undefined;
  let home: Home | undefined;
  try {
    lobby = await Lobby.enter(port, root, part.signal);
    await createAccount({ folder }, name, lobby.url);
    home = await Home.open({ folder, policy, onError: (error) => host.error(String(error)) });
    return await printRun(await startOrJoin(part, home, lobby, host), host);
  } finally {
    await home?.close();
    await lobby?.leave();
    rmSync(root, { recursive: true, force: true });
  }
}

/**
 * Announces this terminal in the lobby, the channel where the terminals meet, and waits until every
 * role has a player and enough terminals have arrived. The first terminal then starts the session,
 * and the others join it.
 */
async function startOrJoin(
  part: Part,
  home: Home,
  lobby: Lobby,
  host: CommandHost,
): Promise<SessionRun<unknown>> {
  const { protocol, roles, params, inputs, actions, terminals, signal } = part;
  const seat = { card: await home.card(), digest: protocol.digest, roles, params, terminals };
  const roleOptions: object = { inputs, actions, signal };
  let run: SessionRun<unknown> | undefined;
  home.handle(
    protocol,
    () => ({
      ...roleOptions,
      onRun: (joined) => {
        run = joined;
        lobby.changes.notify();
      },
    }),
    { with: ["contact"] },
  );
  lobby.sit(seat);
  const others = Object.keys(protocol.roles).filter((role) => !roles.includes(role));
  host.error(
    `Playing ${roles.join(", ")}. Waiting for ${others.join(", ") || "the session to start"}.`,
  );
  const cast = await lobby.until(() => castOf(protocol, lobby.entries, seat));
  // The terminals exchange the params as JSON.
  const opening = { ...cast, params: paramsOf(protocol, cast.params) };
  requireParams(protocol, opening.params);
  if (cast.starter === seat.card) return home.start(protocol, { ...roleOptions, ...opening });
  return lobby.until(() => {
    if (run !== undefined || !lobby.entries.includes(cast.starter)) return run;
    throw invalid("the first terminal left without starting the session", "See the error there");
  });
}

function paramsOf({ name, params }: AnyProtocol, json: unknown): unknown {
  return paramsFromJson({ protocol: name, params }, json);
}

/** Prints the run's steps, and then its result or error. Returns true if it completed. */
async function printRun(run: SessionRun<unknown>, host: CommandHost): Promise<boolean> {
  for await (const { role, step, kind } of run.events())
    host.error(printable(`${role}: ${kind} ${step}`));
  try {
    host.out(JSON.stringify((await run.result) ?? null, jsonValue));
    return true;
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    host.error(printable(error.message));
    if (error.code === "ActionFailed")
      host.error(`Check --inputs and --params. The cause: ${String(error.cause)}`);
    return false;
  }
}

function jsonValue(_: string, value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString("hex");
  if (value instanceof Map || value instanceof Set) return [...value];
  return typeof value === "bigint" ? String(value) : value;
}
