/**
 * Runs the server's parties in one session. The *lead* plays its single roles, and decides the outcome. Each member of a
 * family is a party of its own, which follows the lead as a client does.
 */
import { setMaxListeners } from "node:events";
import type { Prompt } from "../../../dsl/prompt.ts";
import type { Participants } from "../../../dsl/role.ts";
import type { Device } from "../../../runtime/event/device.ts";
import type { Ledger } from "../../../runtime/ledger/ledger.ts";
import type { Settlement } from "../../../runtime/session/host/settlement.ts";
import type { Pause } from "../../../runtime/task.ts";
import { fire } from "../../../runtime/wait/fire.ts";
import type { Settings } from "../options/serve-options.ts";
import type { Departure, Ending } from "../state/head.ts";
import { ResumeFailure } from "./resume-failure.ts";
import { ServerRole } from "./server-role.ts";
import type { ServerRoleOptions } from "./server-role.ts";

type End = Ending | ResumeFailure | undefined;

export class ServerParties {
  readonly lead: ServerRole;
  readonly #all: readonly ServerRole[];
  readonly #leadEnd = new AbortController();

  /** @param options of the lead */
  constructor(options: ServerRoleOptions, members: readonly Device[]) {
    const { settings } = options.context;
    const context = {
      ...options.context,
      settings: members.length > 0 ? shared(settings) : settings,
    };
    const lead = (this.lead = new ServerRole({ ...options, context }));
    const leadEnd = this.#leadEnd.signal;
    setMaxListeners(0, leadEnd);
    this.#all = [
      lead,
      ...members.map((device) => new ServerRole({ ...options, context, device, leadEnd }, lead)),
    ];
  }

  get settlements(): readonly Settlement[] {
    return this.#all.map(({ settlement }) => settlement);
  }

  get pauses(): readonly Pause[] {
    return this.#all.flatMap(({ pauses }) => pauses);
  }

  get prompts(): readonly Prompt[] {
    return this.#all.flatMap(({ prompts }) => prompts);
  }

  get hasActed(): boolean {
    return this.#all.some(({ hasActed }) => hasActed);
  }

  get isActing(): boolean {
    return this.#all.some(({ isActing }) => isActing);
  }

  get unhandled(): string | undefined {
    return this.#all.flatMap(({ unhandled }) => unhandled ?? [])[0];
  }

  cancel({ reason, why }: Ending): void {
    for (const party of this.#all) party.cancel(reason, why);
  }

  leave({ party, why }: Departure): void {
    this.#all.find(({ id }) => id === party)?.leave(why);
  }

  /** Whether the member has yet to record its end. */
  isRunning({ party }: Departure): boolean {
    return this.#all.some(({ id, isRunning }) => id === party && isRunning);
  }

  abandon(why: string): void {
    for (const party of this.#all) party.abandon(why);
  }

  pause(): void {
    for (const party of this.#all) party.pause();
  }

  play(expected: Participants, digest: string): Promise<End> {
    return this.#together((party) => party.play(expected, digest));
  }

  finishUndo(): Promise<End> {
    return this.#together((party) => party.finishUndo());
  }

  async tidy(): Promise<void> {
    await Promise.all(this.#all.map((party) => party.tidy()));
  }

  async conclude(ledger: Ledger | undefined): Promise<void> {
    await Promise.all(
      this.#all.map((party) => party.conclude(party === this.lead ? ledger : undefined)),
    );
  }

  /** One party's stall is that of all, and so is an end of which the ledger may have no record. */
  #together(run: (party: ServerRole) => Promise<End>): Promise<End> {
    if (this.#all.length === 1) return run(this.lead);
    return new Promise((resolve) => {
      const ends = this.#all.map(async (party) => {
        const end = await run(party);
        if (end instanceof ResumeFailure) resolve(end);
        else if (end !== undefined) this.cancel(end);
        if (party === this.lead && !(end instanceof ResumeFailure)) fire(this.#leadEnd);
        return end;
      });
      void Promise.all(ends).then((all) => resolve(all.find((end) => end !== undefined)));
    });
  }
}

/** The application makes a session's actions and inputs once for all parties. */
function shared(settings: Settings): Settings {
  return {
    ...settings,
    actions: calledOnce(settings.actions),
    inputs: calledOnce(settings.inputs),
  };
}

function calledOnce(option: unknown): unknown {
  if (typeof option !== "function") return option;
  let made: Promise<unknown> | undefined;
  return (...given: readonly unknown[]) =>
    (made ??= new Promise((resolve) => resolve(Reflect.apply(option, undefined, given))));
}
