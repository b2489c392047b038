/** Stories between `serve` and clients with folders. Several clients share a room. */
import { rejects } from "node:assert/strict";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { connect } from "../../../../hosts/client/index.ts";
import type { ConnectedRun } from "../../../../hosts/client/index.ts";
import { Cluster } from "../../../hosts/server/cluster.ts";
import type { AnyProtocol } from "../../../hosts/server/cluster.ts";
import { edited } from "../../../runtime/scripts.ts";
import { Process, lackingActions } from "../application.ts";
import type { Application } from "../application.ts";
import type { Deal } from "../compile.ts";
import { FAMILY } from "../contract.ts";
import { SERVER, clientsOf, playersOf, rolesOf } from "../story.ts";
import type { Defect } from "../story.ts";
import type { Host, Stage } from "./stage.ts";

/** In memory where possible, since syncing to a disk would take much of a story's time. */
export const FOLDERS = existsSync("/dev/shm") ? "/dev/shm" : tmpdir();

/** Without a store, a session ends 150 seconds after its client was last heard, which is shortly before it stops. */
export const MAX_ABSENCE = 140;
export const ROOM = "room";

export function served(name: "serve" | "serve with a store"): Host {
  const start: Host["start"] = (protocol, app) =>
    new ServedStage(protocol, app, name === "serve with a store").start();
  return { name, rule: "server", start, ...(name === "serve" && { maxAbsence: MAX_ABSENCE }) };
}

export class ServedStage implements Stage {
  protected readonly app: Application;
  protected readonly cluster: Cluster;
  protected readonly room: string | undefined;
  readonly #protocol: Deal;
  readonly #clients: readonly string[];
  readonly #folder = mkdtempSync(join(FOLDERS, "aura-story-"));
  readonly #processes = new Map<string, Process>();
  readonly #runs = new Map<string, ConnectedRun<unknown>>();

  constructor(protocol: Deal, app: Application, hasStore: boolean) {
    const store = hasStore ? join(this.#folder, SERVER) : undefined;
    this.#protocol = protocol;
    this.app = app;
    this.#clients = clientsOf(app.story);
    this.room = this.#clients.length > 1 ? ROOM : undefined;
    this.cluster = new Cluster(
      store,
      protocol,
      app.story.hasDefaults === true ? { onFailure: undefined } : {},
    );
  }

  async start(): Promise<this> {
    for (const device of [SERVER, ...this.#clients]) await this.resume(device);
    return this;
  }

  now(): number {
    return this.cluster.time.epoch();
  }

  pass(seconds: number, until: () => boolean): Promise<void> {
    return this.cluster.pass(seconds, until);
  }

  /** A client that has its outcome would start a new session by connecting again. */
  canStop(device: string): boolean {
    return device === SERVER
      ? this.cluster.store !== undefined
      : !this.app.history.hasEnded(device);
  }

  async stop(device: string): Promise<void> {
    this.#processes.get(device)?.kill();
    if (device !== SERVER) return void this.#runs.get(device)?.close();
    for (const { kill, machine } of this.cluster.processes) {
      kill();
      await machine.closeTables();
    }
  }

  async resume(device: string): Promise<void> {
    const process = new Process(this.app, device);
    this.#processes.set(device, process);
    if (device === SERVER) await this.serve(process);
    else this.#visit(device, process);
  }

  /** A run that says that its session is kept is started again, as its advice says. */
  #visit(device: string, process: Process): void {
    const run = this.#connect(device, process);
    run.result.catch(({ code, todo }: ProtocolError) => {
      if (code !== "Outdated" || !todo.endsWith("to resume the session")) return;
      process.kill();
      void this.resume(device);
    });
    void process.follow(run);
  }

  /** A client has no function for its actions, and one that alone lacks the version aborts. So it always lacks an action. */
  async misdeploy(device: string, defect: Defect): Promise<void> {
    const process = new Process(this.app, device);
    this.#processes.set(device, process);
    if (device === SERVER) await this.serve(process, defect);
    else
      await rejects(this.#connect(device, process, true).result, {
        code: "InvalidInput",
      });
  }

  cancel(device: string): void {
    if (device !== SERVER) return this.#runs.get(device)?.cancel();
    for (const { service } of this.cluster.processes)
      void service.list().then((open) => Promise.all(open.map(({ id }) => service.cancel(id))));
  }

  async close(): Promise<void> {
    for (const device of this.#processes.keys()) await this.stop(device);
    await this.cluster.pass();
    await this.cluster.close();
    rmSync(this.#folder, { recursive: true });
  }

  protected async serve(process: Process, defect?: Defect): Promise<void> {
    const { story } = this.app;
    const role = rolesOf(story, SERVER);
    const members = playersOf(story, FAMILY).length;
    const save = (value: unknown): void => {
      process.save(value);
      process.record({ kind: "completed", value });
    };
    const isFunction = story.defect !== undefined || story.failsToResume === true;
    if (defect === undefined) process.record({ kind: "joined" });
    await this.cluster.start(
      {
        role,
        ...(members > 0 && { families: { [FAMILY]: members } }),
        ...(role.length > 0 && {
          actions: isFunction ? () => process.actions(role, defect) : process.actions(role),
          save,
        }),
        onOrphan: process.onOrphan,
        onError: (error) =>
          void (
            this.givesUp(error) ||
            isBlocked(error) ||
            process.onError(error) ||
            process.onFailure(error)
          ),
      },
      this.version(defect),
    );
  }

  /** The operator cancels a session that a failed step has stalled. Returns whether the error reports that. */
  protected givesUp(error: unknown): boolean {
    if (!(error instanceof ProtocolError) || error.reason !== "Stalled") return false;
    this.cancel(SERVER);
    return true;
  }

  protected version(defect?: Defect): AnyProtocol {
    return defect === "lacks the version" ? edited(this.#protocol) : this.#protocol;
  }

  #connect(device: string, process: Process, isLacking = false): ConnectedRun<unknown> {
    const { network, time } = this.cluster;
    const role = rolesOf(this.app.story, device);
    const run = connect(this.#protocol, {
      url: network.url,
      time,
      role,
      credential: device,
      room: this.room,
      folder: join(this.#folder, device),
      actions: isLacking ? lackingActions(role) : this.app.actions(role, () => process),
      onOrphan: process.onOrphan,
      onError: process.onError,
    });
    this.#runs.set(device, run);
    return run;
  }
}

function isBlocked(error: unknown): boolean {
  return (
    error instanceof ProtocolError && (error.reason === "Blocked" || error.code === "Outdated")
  );
}
