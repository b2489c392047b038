/** The interactive device: reads commands and answers, and prints results and questions. */
import { Home } from "../../hosts/device/index.ts";
import type { HomeStatus, OpenHomeOptions } from "../../hosts/device/index.ts";
import type { CommandHost } from "../../codegen/command.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { RecoveryRequest } from "../../protocols/index.ts";
import type { Notice, Observer, TimeSource } from "../../runtime/index.ts";
import type { Ask, CommandContext, Commands } from "./command.ts";
import { DEFAULT_COOLDOWN, saveCooldown, savedCooldown } from "./cooldown.ts";
import { lockCommands, ticketCommands } from "./coordination.ts";
import type { Keyboard } from "../terminal/keyboard.ts";
import { keyCommands, linkCommands, sharingCommands } from "./keys.ts";
import { kitCommands } from "./kits.ts";
import { memberCommands, recoveryCommands } from "./members.ts";
import { interactivePolicy } from "./policy.ts";
import { overrideCommands } from "./override.ts";
import { Questions } from "./questions.ts";
import { declinedLine, isSponsoring, removedLine } from "./recovery.ts";
import { signBytesCommands } from "./sign-bytes.ts";
import { lossLine, statusCommands } from "./status.ts";

export interface ConsoleOptions extends Omit<OpenHomeOptions, "policy" | "onError"> {
  readonly time: TimeSource;
  /** Approves every request without asking. */
  readonly agrees: boolean;
  /**
   * The number of epochs during which a recovery can be vetoed. Overrides the value saved in the
   * device's folder.
   */
  readonly cooldown?: number | undefined;
}

const COMMAND_GROUPS = [
  statusCommands,
  memberCommands,
  kitCommands,
  recoveryCommands,
  overrideCommands,
  sharingCommands,
  keyCommands,
  signBytesCommands,
  lockCommands,
  ticketCommands,
  linkCommands,
];

export class DeviceConsole {
  readonly #host: CommandHost;
  readonly #context: CommandContext;
  readonly #questions: Questions;
  readonly #commands: Commands;
  readonly #pendingCommands = new Set<AbortController>();
  /** True while the `watch` command is on. */
  #printsSteps = false;
  /**
   * True if the device is closing during an account recovery that it started as a guardian (a
   * member that helps the owner regain access). The recovery continues when it reopens, so the
   * error of the pending `recover` command is not printed.
   */
  #closesDuringOwnRecovery = false;

  private constructor(
    host: CommandHost,
    questions: Questions,
    { home, ask, cooldown }: Pick<CommandContext, "home" | "ask" | "cooldown">,
  ) {
    const context: CommandContext = {
      home,
      ask,
      cooldown,
      cwd: host.cwd,
      print: (line) => host.out(escaped(line)),
      warn: (line) => host.error(line),
    };
    this.#host = host;
    this.#context = context;
    this.#questions = questions;
    this.#commands = {
      ...Object.fromEntries(COMMAND_GROUPS.flatMap((group) => Object.entries(group(context)))),
      sessions: {
        usage: "",
        summary: "list this device's running sessions",
        run: () => this.#sessions(),
      },
      watch: {
        usage: "",
        summary: "start or stop printing each protocol step",
        run: () => this.#watch(),
      },
      cancel: {
        usage: "[session]",
        summary: "abort a session, or all pending commands and invitations",
        run: ({ words: [id] }) => this.#cancel(id),
      },
      help: { usage: "", summary: "show this list", run: () => this.#help() },
    };
    let { standing } = home.snapshot();
    home.subscribe((change) => {
      if (change.kind === "status") {
        if (standing === "awaiting-recovery" && change.status.standing === "voter")
          context.print("This device has the account. Type status to see its keys.");
        ({ standing } = change.status);
      }
      if (change.kind === "losses") for (const loss of change.losses) context.print(lossLine(loss));
      if (change.kind === "restoring" && change.restoring === undefined)
        context.print("This device has caught up.");
    });
  }

  /**
   * Opens the device with a policy that asks the user about each request. A `cooldown` option is
   * also saved for later starts.
   */
  static async open(
    { agrees, cooldown: cooldownFlag, ...options }: ConsoleOptions,
    host: CommandHost,
  ): Promise<DeviceConsole> {
    const cooldown = cooldownFlag ?? (await savedCooldown(options)) ?? DEFAULT_COOLDOWN;
    const questions = new Questions((line) => host.out(escaped(line)), options.time);
    const ask: Ask = async (...question) => agrees || questions.ask(...question);
    let opened: DeviceConsole | undefined = undefined;
    const policy = interactivePolicy({
      ask,
      cooldown,
      own: () => (opened === undefined ? "" : opened.#context.home.id),
      onDeclined: (request) => {
        if (opened !== undefined) void opened.#printDeclined(request);
      },
    });
    const observe: Observer = (notice) => {
      options.observe?.(notice);
      if (opened !== undefined && opened.#printsSteps)
        host.out(sessionLine(notice.session, notice.protocol, notice));
    };
    const onError = (error: unknown): void => host.error(messageOf(error));
    const home = await Home.open({ ...options, policy, observe, onError });
    if (cooldownFlag !== undefined) await saveCooldown(options, cooldownFlag).catch(onError);
    host.out(`${home.id} is running. Type help to list the commands.`);
    opened = new DeviceConsole(host, questions, { home, ask, cooldown });
    return opened;
  }

  /** Reads and executes commands until the user types `quit`. */
  async run(keyboard: Keyboard): Promise<void> {
    const report = (error: unknown): void => this.#host.error(messageOf(error));
    for (let line = await keyboard.line(); line !== undefined; line = await keyboard.line()) {
      const [name = "", ...words] = line.trim().split(/\s+/);
      if (name === "quit") return;
      if (/^(y|yes|n|no)$/.test(name)) this.#questions.answer(name.startsWith("y"));
      else if (name === "passphrase") await this.#passphrase(keyboard, words).catch(report);
      else if (name !== "") {
        const rest = line.trimStart().slice(name.length + 1);
        const { readMore = async () => rest } = this.#commands[name] ?? {};
        const text = await readMore(keyboard, rest).catch(report);
        // Not awaited: the command may be waiting for an answer on the next line.
        if (text !== undefined) this.#execute(name, words, text).catch(report);
      }
    }
    // Stdin has ended, as it does without a terminal. Keep the device running until it is
    // interrupted.
    await new Promise(() => undefined);
  }

  async close(): Promise<void> {
    const { home, print } = this.#context;
    const status = await this.#status();
    this.#questions.close();
    this.#closesDuringOwnRecovery = isSponsoring(home.id, status);
    if (this.#closesDuringOwnRecovery) print("The recovery continues when you reopen.");
    await home.close();
  }

  /**
   * Returns the account's status for use in a message. Falls back to the last snapshot if the
   * device is closed or damaged.
   */
  #status(): Promise<HomeStatus> {
    const { home } = this.#context;
    return home.status().catch(home.snapshot);
  }

  async #printDeclined(request: RecoveryRequest): Promise<void> {
    const { home, print } = this.#context;
    print(declinedLine(home, request, await this.#status()));
  }

  /**
   * Prints a console-specific message for an error caused by closing or removing the device, where
   * the library's advice would mislead. Rethrows other errors.
   */
  async #explainError(command: string, error: unknown): Promise<void> {
    const { home, warn } = this.#context;
    if (!(error instanceof ProtocolError) || error.code === "InvalidInput") throw error;
    if (command === "recover" && this.#closesDuringOwnRecovery) return;
    if (error.reason === "Paused")
      return warn(
        `The device closed during ${command}. Reopen it, and type status to see what is pending.`,
      );
    const removed = removedLine(home, await this.#status());
    if (removed === undefined) throw error;
    warn(escaped(`${removed} (${error.what})`));
  }

  /**
   * Runs a typed command, or prints its usage if the arguments do not fit. A command that takes
   * time can be aborted with `cancel`.
   */
  async #execute(name: string, words: readonly string[], text: string): Promise<void> {
    const { print } = this.#context;
    const found = Object.entries(this.#commands).find(
      ([own, { methods = [] }]) => own === name || methods.includes(name),
    );
    // The name is not repeated, since it may be a kit's word that was pasted at the wrong moment.
    if (found === undefined) return print("There is no such command. Type help.");
    const [own, command] = found;
    // Library errors name `Home` methods. A user who types such a name is shown the command that
    // stands for it.
    if (own !== name || !fitsUsage(words, command.usage))
      return print(`Type ${own} ${command.usage}`.trim());
    const cancel = new AbortController();
    const running = command.run({ words, text, signal: cancel.signal });
    if (running === undefined) return;
    this.#pendingCommands.add(cancel);
    await running
      .finally(() => this.#pendingCommands.delete(cancel))
      .catch((error: unknown) => this.#explainError(own, error));
  }

  async #passphrase(keyboard: Keyboard, words: readonly string[]): Promise<void> {
    const { home, print } = this.#context;
    const isRemoval = words.join(" ") === "remove";
    if (words.length > 0 && !isRemoval)
      return print("Type passphrase alone to be asked for it, or passphrase remove.");
    await home.setPassphrase(isRemoval ? null : await keyboard.newPassphrase());
    print(
      isRemoval
        ? "The passphrase is removed."
        : "The passphrase is set. Existing backups are unchanged.",
    );
  }

  #help(): void {
    const row = (usage: string, summary: string): void =>
      this.#host.out(`  ${usage.padEnd(36)} ${summary}`);
    for (const [name, { usage, summary, methods }] of Object.entries(this.#commands))
      row(
        `${name} ${usage}`,
        methods === undefined ? summary : `${summary} (${methods.join(", ")})`,
      );
    row("passphrase [remove]", "set, change or remove the passphrase of this device's keys");
    row(
      "yes, no",
      "answer the current question; no vetoes a recovery on an owner's device, and on a guardian declines only its part",
    );
    row("quit", "close the device");
  }

  #sessions(): void {
    const { playing } = this.#context.home.account.agent;
    if (playing.length === 0) this.#host.out("No running sessions.");
    for (const { session, latest } of playing)
      this.#host.out(sessionLine(session.id, session.protocol, latest()));
  }

  #watch(): void {
    this.#printsSteps = !this.#printsSteps;
    this.#host.out(this.#printsSteps ? "Watching. Type watch again to stop." : "Not watching.");
  }

  #cancel(id: string | undefined): void {
    const { home, print } = this.#context;
    const reason = `cancelled by the user of ${home.id}`;
    if (id === undefined) {
      for (const command of this.#pendingCommands) command.abort(reason);
      return print(this.#pendingCommands.size === 0 ? "No command is pending." : "Cancelled.");
    }
    const runs = home.account.agent.playing.filter(({ session }) => session.id.startsWith(id));
    for (const run of runs) run.cancel(reason);
    print(runs.length === 0 ? "There is no such session." : "Cancelled.");
  }
}

/**
 * Checks that every `<required>` argument is present, and that a threshold or size is a positive
 * integer. Extra words are allowed.
 */
function fitsUsage(words: readonly string[], usage: string): boolean {
  return usage.split(" ").every((name, index) => {
    const word = words[index];
    if (word === undefined) return !name.startsWith("<");
    return !/threshold|size/.test(name) || /^[1-9]\d*$/.test(word);
  });
}

/**
 * Escapes control and format characters, so that text from other devices cannot control the
 * terminal.
 */
function escaped(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}]/gu, (one) => `\\u{${one.codePointAt(0)?.toString(16)}}`);
}

function sessionLine(id: string, protocol: string, notice: Notice | undefined): string {
  const start = `  ${id.slice(0, 8)}  ${protocol.padEnd(20)}`;
  if (notice === undefined) return start;
  if (notice.kind !== "waiting") return `${start}${notice.step}: ${notice.kind}`;
  const { step, from, have, need } = notice;
  return `${start}${step}: waits for ${from.join(", ")} (${have} of ${need})`;
}

function messageOf(error: unknown): string {
  if (error instanceof ProtocolError) return escaped(error.message);
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
