/** Stories that `service.start` begins, on one or several server processes, with clients that have folders. */
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { vi } from "vitest";
import { connect } from "../../../../hosts/client/index.ts";
import type { ConnectedRun } from "../../../../hosts/client/index.ts";
import type { ServedPrompt, WorkflowService } from "../../../../hosts/server/index.ts";
import type { ProtocolError } from "../../../../index.ts";
import type { Orphan } from "../../../../runtime/index.ts";
import * as locks from "../../../../runtime/platform/node/folder-lock.ts";
import { Cluster } from "../../../hosts/server/cluster.ts";
import type { Deal } from "../../hosts/compile.ts";
import { FOLDERS, ROOM } from "../../hosts/stages/served.ts";
import { SERVER } from "../../hosts/story.ts";
import { reasonOf, stepOf } from "../application.ts";
import type { Application, Life, OpenPrompt, Stall } from "../application.ts";
import { castOf, clientOf, inputsOf, paramsOf } from "../story.ts";
import { CacheUses } from "./cache-uses.ts";
import { Screens } from "./stage.ts";
import type { KeyedAnswer, Stage } from "./stage.ts";

/** In seconds. A shorter lease would spend much of a story's time on renewals. */
const LEASE = 30;

/**
 * One process without a store, or with a store and with or without a cache. Or two processes on one store, whose caches
 * hear of each other's writes or not.
 */
export type Deployment = "memory" | "alone" | "uncached" | "shared" | "unaware";

/** The life of a server process, which its machine can end at any write, or inside an action. */
class ServerLife implements Life {
  process: Cluster["processes"][number] | undefined;
  crashedIn: number | undefined;
  /** The wait of `service.result`, which ends as soon as the process begins to close. */
  readonly request = { isDead: false };
  onAction = (): void => undefined;

  get isDead(): boolean {
    return this.process?.machine.isDead === true;
  }
}

export class ServiceStage implements Stage {
  readonly clients: readonly string[];
  /** While true, the server's `actions` function throws, which stalls a session that wakes. */
  isBroken = false;
  /** Whether an operator retries a session that has stalled after three restarts in one action. Otherwise it pauses for minutes. */
  hasOperator = true;
  readonly cacheUses: CacheUses;
  readonly #protocol: Deal;
  readonly #app: Application;
  readonly #roles: readonly string[];
  readonly #folder = mkdtempSync(join(FOLDERS, "aura-story-"));
  readonly #cluster: Cluster;
  readonly #deployment: Deployment;
  /** Each lock would wait for a child process, and no other program uses these folders. */
  readonly #locking = vi.spyOn(locks, "lockFolder").mockReturnValue(() => undefined);
  readonly #screens: Screens;
  readonly #pages = new Map<string, { life: { isDead: boolean }; run: ConnectedRun<unknown> }>();
  /** The first one gets the application's requests. */
  readonly #servers: ServerLife[] = [];
  /** The requests without a reply, which their callers repeat when their process has stopped. */
  readonly #requests = new Set<() => void>();
  #hasBegun = false;
  #onCrash: (() => void) | undefined;

  constructor(protocol: Deal, app: Application, deployment: Deployment) {
    this.#deployment = deployment;
    this.cacheUses = new CacheUses(deployment === "unaware");
    const { story } = app;
    this.#protocol = protocol;
    this.#app = app;
    this.#screens = new Screens(app);
    this.clients = Object.keys(story.clients);
    this.#roles = story.contract.roles.filter((role) => clientOf(story, role) === undefined);
    this.#cluster = new Cluster(
      deployment === "memory" ? undefined : join(this.#folder, SERVER),
      protocol,
      story.hasDefaults === true ? { onFailure: undefined } : {},
    );
  }

  get service(): WorkflowService {
    const service = this.#servers[0]?.process?.service;
    if (service === undefined) throw new Error("no server is running");
    return service;
  }

  /** The clients whose page is open and has no outcome yet. */
  get visitors(): readonly string[] {
    return [...this.#pages.keys()].filter((name) => !this.#app.ended.has(name));
  }

  async begin(): Promise<void> {
    await this.#serve();
    if (this.#deployment === "shared" || this.#deployment === "unaware") await this.#serve();
    const { story } = this.#app;
    await this.service.start({ id: ROOM, users: castOf(story), ...paramsOf(story) });
    this.#hasBegun = true;
    for (const life of this.#servers) this.#awaitResult(life);
    for (const client of this.clients) this.#visit(client);
  }

  now(): number {
    return this.#cluster.time.epoch();
  }

  /** A process that crashes is replaced at once. */
  async pass(seconds: number, until = () => false): Promise<void> {
    const end = this.now() + seconds;
    const [life] = this.#servers;
    const hasStopped = (): boolean => life?.isDead === true || life?.request.isDead === true;
    await this.#cluster.pass(seconds, () => hasStopped() || until());
    this.#app.calls.settle();
    if (life === undefined || !hasStopped()) return;
    if (life.isDead) life.crashedIn = this.#app.round;
    this.#onCrash?.();
    await (life.isDead ? this.stop(SERVER) : this.shutDown());
    await this.#serve();
    for (const repeat of this.#requests) repeat();
    // The process may have died between storing a stall and reporting it.
    for (const { blocked, stalled } of await this.service.list()) {
      this.#alertOperator(blocked?.cause ?? "");
      if (stalled !== undefined) this.#giveUp(stalled);
    }
    await this.pass(end - this.now(), until);
  }

  async prompts(): Promise<readonly OpenPrompt[]> {
    const stored = this.#servers.length === 0 ? [] : await this.service.prompts({ id: ROOM });
    return [...stored.map((prompt) => this.#opened(prompt)), ...this.#screens.open];
  }

  post({ step, value, user, key, turn }: KeyedAnswer): Promise<void> {
    return this.#request(() => this.service.answer(ROOM, step, value, { user, key, turn }));
  }

  reassign(from: string, to: string): Promise<void> {
    return this.#request(() => this.service.reassign(ROOM, { from, to }));
  }

  async cancel(who: string): Promise<void> {
    if (who === SERVER) await this.#request(() => this.service.cancel(ROOM));
    else this.#pages.get(who)?.run.cancel();
  }

  leave(user: string): Promise<void> {
    return this.#request(() => this.service.leave(ROOM, { user }));
  }

  async stop(who: string): Promise<void> {
    if (who !== SERVER) return this.#closePage(who);
    const process = this.#servers.shift()?.process;
    process?.kill();
    this.#cluster.network.isReachable = this.#servers.length > 0;
    await process?.machine.closeTables();
  }

  async resume(who: string): Promise<void> {
    if (who === SERVER) await this.#serve();
    else this.#visit(who);
  }

  /** Closes the first process in an orderly way. */
  async shutDown(): Promise<void> {
    const [life] = this.#servers;
    if (life === undefined) return;
    life.request.isDead = true;
    await life.process?.close();
    this.#app.calls.settle();
    await this.stop(SERVER);
  }

  /** Sends further requests to the other process. */
  switchProcess(): void {
    this.#servers.reverse();
  }

  /** Kills the process at one of its next writes, counted from 1. */
  crashAt(write: number, isStored: boolean, onCrash: () => void): void {
    this.#onCrash = onCrash;
    const machine = this.#servers[0]?.process?.machine;
    if (machine !== undefined) machine.killAt = { write: machine.writes.length + write, isStored };
  }

  /** Kills the process, or begins to close it, inside one of its next actions, counted from 1. */
  stopInAction(call: number, how: "killed" | "closed", onStop: () => void): void {
    const [life] = this.#servers;
    let calls = 0;
    if (life === undefined) return;
    this.#onCrash = onStop;
    life.onAction = () => {
      if ((calls += 1) !== call) return;
      if (how === "killed") life.process?.machine.kill();
      else this.beginClosing();
    };
  }

  /** The next `pass` waits until the first process has closed, and replaces it. */
  beginClosing(): void {
    const [life] = this.#servers;
    if (life === undefined) return;
    life.request.isDead = true;
    void life.process?.service.close();
  }

  async close(): Promise<void> {
    while (this.#servers.length > 0) await this.stop(SERVER);
    for (const client of this.clients) await this.stop(client);
    await this.#cluster.close();
    this.#locking.mockRestore();
    this.cacheUses.close();
    rmSync(this.#folder, { recursive: true });
  }

  #request<Reply>(send: () => Promise<Reply>): Promise<Reply> {
    return new Promise((resolve) => {
      const attempt = (): void => {
        const [life] = this.#servers;
        const reply = send();
        void Promise.allSettled([reply]).then(([{ status }]) => {
          if (status === "rejected" && life?.request.isDead === true) return undefined;
          this.#requests.delete(attempt);
          return resolve(reply);
        });
      };
      this.#requests.add(attempt);
      attempt();
    });
  }

  /** After a crash, a person submits the form again only if its prompt is still open. */
  #opened(prompt: ServedPrompt): OpenPrompt {
    const { promptId } = prompt;
    const user = String(prompt.user);
    const answer = (value: unknown, step = prompt.step): Promise<void> => {
      const { service } = this;
      return this.#request(async () => {
        const open = service === this.service ? [prompt] : await this.service.prompts({ id: ROOM });
        if (open.some((each) => each.promptId === promptId))
          await this.service.answer(ROOM, step, value, { user, promptId });
      });
    };
    return { ...this.#app.opened({ ...prompt, answer }), user };
  }

  async #serve(): Promise<void> {
    const app = this.#app;
    const life = new ServerLife();
    const actions = (): object => {
      if (this.isBroken) throw new Error("the customer table is down");
      return app.actions(this.#roles, this.#cluster.time, () => life);
    };
    const options: object = {
      role: this.#roles,
      ...(this.#deployment !== "memory" && { lease: LEASE }),
      ...(this.#deployment === "uncached" && { limits: { cachedSessions: 0 } }),
      ...(app.story.hasDefaults !== true && { closeTimeout: 2 }),
      ...(this.clients.length === 0
        ? { server: undefined, authenticate: undefined }
        : { invitedOnly: true }),
      ...(this.#roles.length > 0 && {
        actions,
        ...inputsOf(app.story, () => ({})),
        save: (result: unknown) => app.save(life, result),
      }),
      onPrompt: (prompt: ServedPrompt) => app.notify(prompt),
      onOrphan: (orphan: Orphan) => app.orphan(life, orphan),
      onReceipt: undefined,
      onError: (error: unknown) => {
        if (reasonOf(error) === "Stalled" && !life.isDead)
          this.#giveUp({ cause: String(error), step: stepOf(error) });
        this.#alertOperator(String(error));
      },
    };
    life.process = await this.#cluster.start(options);
    this.#servers.push(life);
    this.#cluster.network.isReachable = true;
    if (this.#hasBegun) this.#awaitResult(life);
  }

  #giveUp(stall: Stall): void {
    this.#app.giveUp(stall);
    void this.cancel(SERVER);
  }

  #alertOperator(cause: string): void {
    if (this.hasOperator && cause.includes("processes in a row have stopped"))
      void this.#request(() => this.service.retry(ROOM));
  }

  #awaitResult({ process, request }: ServerLife): void {
    if (process === undefined || this.#roles.length === 0) return;
    const result = process.service.result(ROOM);
    this.#app.follow(SERVER, request, result);
    result.catch(({ ran }: ProtocolError) => request.isDead || this.#app.calls.checkRan(ran));
  }

  #visit(client: string): void {
    const app = this.#app;
    const { network, time } = this.#cluster;
    const role = app.story.clients[client] ?? [];
    const life = { isDead: false };
    const run = connect(this.#protocol, {
      url: network.url,
      time,
      role,
      credential: client,
      room: ROOM,
      folder: join(this.#folder, client),
      ...inputsOf(app.story, {}),
      actions: app.actions(role, time, () => life),
      onOrphan: (orphan) => app.orphan(life, orphan),
      onError: (error) => void this.#cluster.errors.push(error),
    });
    this.#pages.set(client, { life, run });
    app.follow(client, life, run.result);
    void this.#screens.show(run.prompts());
  }

  async #closePage(client: string): Promise<void> {
    const page = this.#pages.get(client);
    if (page === undefined) return;
    this.#pages.delete(client);
    page.life.isDead = true;
    void page.run.close();
    await this.pass(0);
  }
}
