/** A device that can crash after any instruction, ledger write or journal write, or inside an action, and may restart upgraded. */
import type { ProtocolError } from "../../../dsl/index.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import type { ErasableSecrets } from "../../../runtime/event/erasable.ts";
import { DeviceAgent, MemoryLedger, withVersions } from "../../../runtime/index.ts";
import type { AccountRoster, Notice, SessionRun, TimeSource } from "../../../runtime/index.ts";
import type { Chance } from "../../../runtime/simulator/world/chance.ts";
import { keysOf } from "../../../runtime/simulator/world/keys.ts";
import type { AnyProtocol, Process, Program } from "./program.ts";

interface Setting {
  readonly program: Program;
  readonly roster: AccountRoster;
  readonly time: TimeSource;
  readonly chance: Chance;
  readonly send: (event: SignedEvent) => void;
}

export class FuzzedDevice {
  readonly id: string;
  readonly drifts: boolean;
  /** Every result that it was asked to save, in any of its processes. */
  readonly results: unknown[] = [];
  readonly errors: ProtocolError[] = [];
  readonly events: SignedEvent[] = [];
  crashes = 0;
  /** It has stored a session secret. */
  hasJoined = false;
  /** It was upgraded without keeping the session's version. */
  hasDeclined = false;
  /** Absent after a crash. */
  agent: DeviceAgent | undefined;
  #off: AbortController | undefined;
  readonly #setting: Setting;
  readonly #secrets = new Map<string, Uint8Array>();

  constructor(id: string, setting: Setting) {
    [this.id, this.#setting, this.drifts] = [id, setting, setting.chance.happens(0.05)];
  }

  /** Starts a process from what is on disk. With participants, it opens the session. */
  boot(participants?: Participants): void {
    const { program, chance, time } = this.#setting;
    const off = new AbortController();
    this.#off = off;
    let ticks = Infinity;
    const tick = (): boolean => {
      ticks -= 1;
      if (ticks === 0) {
        [this.agent, this.crashes] = [undefined, this.crashes + 1];
        program.noteCrash(this.id);
        queueMicrotask(() => off.abort());
      }
      return ticks > 0;
    };
    const random = seededEntropy(chance.draw(), this.id);
    const agent = new DeviceAgent({
      device: { ...keysOf(this.id, true), random, erasable: this.#erasable(tick) },
      ledger: this.#ledger(tick),
      time,
      off: off.signal,
      onOrphan: () => undefined,
      observe: (notice: Notice) => void (tick() && program.observe(notice)),
    });
    const save = (result: unknown): void => void (tick() && this.results.push(result));
    const watch = ({ result }: SessionRun<unknown>): void =>
      void result.catch((error: ProtocolError) => ticks > 0 && this.errors.push(error));
    const protocol = this.#served({ id: this.id, drifts: this.drifts, tick });
    if (participants !== undefined)
      watch(agent.start(protocol, { participants, params: program.params, save }));
    const serve = async (): Promise<void> => {
      for await (const invitation of agent.invitations(protocol).until(off.signal)) {
        this.hasDeclined ||= invitation.outdated === true && protocol.earlier === undefined;
        if (invitation.outdated === true) agent.decline(invitation);
        else watch(agent.join(invitation, { save }));
      }
    };
    serve().catch((error: unknown) => program.faults.push(`invitation: ${String(error)}`));
    this.agent = agent;
    if (this.crashes < 3 && chance.happens(0.6))
      ticks = chance.between(1, chance.happens(0.7) ? 25 : 100);
  }

  /** Node retains a combined abort signal while it has listeners, and with it an agent that awaits invitations. */
  stop(): void {
    this.#off?.abort();
  }

  #served(process: Process): AnyProtocol {
    const { program, chance } = this.#setting;
    const v1 = program.protocol(process, "v1");
    if (this.crashes === 0 || chance.happens(0.5)) return v1;
    const v2 = program.protocol(process, "v2");
    return chance.happens(0.1) ? v2 : withVersions(v2, v1);
  }

  #ledger(tick: () => boolean): MemoryLedger {
    const ledger = new MemoryLedger(this.#setting.roster);
    for (const { bytes } of this.events) ledger.restore(bytes);
    ledger.subscribe((event) => {
      const isOwn = event.author === this.id;
      if (isOwn && !tick()) return;
      this.events.push(event);
      if (isOwn) this.#setting.send(event);
    });
    return ledger;
  }

  #erasable(tick: () => boolean): ErasableSecrets {
    return {
      load: (name) => this.#secrets.get(name)?.slice(),
      save: (name, bytes) => {
        if (!tick()) return;
        this.#secrets.set(name, bytes.slice());
        this.hasJoined = true;
      },
      erase: (name) => void (tick() && this.#secrets.delete(name)),
    };
  }
}
