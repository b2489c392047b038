/**
 * Chooses a service's sessions in a store by its protocol and its option `name`, and notices the
 * sessions that this choice would leave without a service.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { acrossCopies } from "../../../dsl/support/across-copies.ts";
import { versionsOf } from "../../../runtime/session/open/versions.ts";
import type { ServiceContext } from "../options/context.ts";
import { serviceHash } from "./session-tables.ts";
import type { OtherSessions, SessionTables } from "./session-tables.ts";

interface Claim {
  readonly location: string;
  readonly service: string;
  /** The path at which a service without a `name` takes clients. */
  readonly route: string | undefined;
}

/** The services of this process that have a store. */
const claims = acrossCopies("services.1", new Set<Claim>());

/** How long a session must be overdue before concluding that no process runs its service. */
const UNSERVED_SECONDS = 60;

type Context = Pick<ServiceContext, "served" | "settings" | "time">;

export class ServiceName {
  /** The text whose hash marks the service's rows. Up to version 0.5, `path` stood for `name`. */
  readonly key: string;
  readonly #context: Context;
  readonly #claim: Claim;

  /** @throws ProtocolError `InvalidInput` if another service would unintentionally share the sessions */
  constructor(context: Context, location: string) {
    const { name, path = "", server } = context.settings;
    this.#context = context;
    this.key = this.#keyOf(name ?? "");
    const route = name === undefined && server !== undefined ? path : undefined;
    this.#claim = { location, service: serviceHash(this.key), route };
    const isRival = (other: Claim): boolean =>
      other.service === this.#claim.service && (other.route ?? route) !== route;
    if (route !== undefined && this.#neighbours().some(isRival))
      throw this.#error(
        "two services with different paths would run each other's sessions in one store",
        `Give each its own name, as in name: ${JSON.stringify(path)}. To share the sessions, give both the same one`,
      );
  }

  /** Counts the service among those of this process, until `release`. */
  claim(): void {
    claims.add(this.#claim);
  }

  release(): void {
    claims.delete(this.#claim);
  }

  /**
   * Looks for this protocol's sessions under other names. If they may be those of a second service,
   * it only tells `onWarning`.
   * @throws ProtocolError `InvalidInput` if the service has no `name`, and they appear to be its own
   */
  async check(tables: SessionTables, onWarning?: (warning: Error) => void): Promise<void> {
    const { name, path } = this.#context.settings;
    const byPath = name === undefined && path !== undefined && serviceHash(this.#keyOf(path));
    if (byPath !== false && !this.#isServedHere(byPath) && (await tables.hasSessions(byPath)))
      throw this.#error(
        "the store has sessions under the option path, which no longer selects them",
        `Add name: ${JSON.stringify(path)} to the options of serve`,
      );
    const isNew = !(await tables.hasSessions(tables.service));
    if (name !== undefined && name !== "" && isNew && (await this.#wouldHideUnnamed(tables)))
      throw this.#error(
        "the store has sessions of this protocol that began without a name, which this service would hide",
        'Remove name. If another service runs them, first start that one with name: ""',
      );
    if (name !== undefined) await tables.setting(`name ${tables.service}`, name);
    const others = await this.#otherSessions(tables);
    if (others.length === 0) return;
    const overdue = this.#context.time.epoch() - UNSERVED_SECONDS;
    const stranded = others.find(({ due }) => isNew || !tables.isShared || due < overdue);
    if (stranded === undefined) return;
    const error = await this.#strandedError(tables, stranded);
    if (name === undefined && isNew) throw error;
    onWarning?.(error);
  }

  /**
   * At a name's first start, checks for sessions without a name that no service is known to run.
   * Ended ones count too, for their orphans and late webhooks.
   */
  async #wouldHideUnnamed(tables: SessionTables): Promise<boolean> {
    if ((await tables.setting(`name ${tables.service}`)) !== undefined) return false;
    const unnamed = serviceHash(this.#keyOf(""));
    if (this.#isServedHere(unnamed) || !(await tables.hasSessions(unnamed))) return false;
    return (await tables.setting(`name ${unnamed}`)) === undefined;
  }

  /** Returns the open sessions of this protocol that no service of this process runs. */
  async #otherSessions(tables: SessionTables): Promise<readonly OtherSessions[]> {
    const digests = versionsOf(this.#context.served).map(({ digest }) => digest);
    return (await tables.ofOtherServices()).filter(
      ({ service, kind }) =>
        !this.#isServedHere(service) && digests.some((digest) => kind.startsWith(`${digest} `)),
    );
  }

  async #strandedError(tables: SessionTables, { service }: OtherSessions): Promise<ProtocolError> {
    const isUnnamed = service === serviceHash(this.#keyOf(""));
    const name = isUnnamed ? "" : await tables.setting(`name ${service}`);
    const line =
      name === undefined
        ? "as name the path with which version 0.5 served them"
        : `name: ${JSON.stringify(name)}`;
    const own = JSON.stringify(this.#context.settings.name ?? "");
    return this.#error(
      "the store has open sessions of this protocol under another name, which this service does not run",
      `To run them here, pass ${line}. If another service runs them, ${this.#context.settings.name === undefined ? "pass" : "keep"} name: ${own}`,
    );
  }

  #keyOf(name: string): string {
    return JSON.stringify([this.#context.served.name, name]);
  }

  #neighbours(): readonly Claim[] {
    return [...claims].filter(({ location }) => location === this.#claim.location);
  }

  #isServedHere(service: string): boolean {
    return this.#neighbours().some((each) => each.service === service);
  }

  #error(what: string, todo: string): ProtocolError {
    const where = { protocol: this.#context.served.name };
    return new ProtocolError({ code: "InvalidInput", what, todo, where });
  }
}
