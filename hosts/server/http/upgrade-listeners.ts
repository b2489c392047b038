/**
 * Intercepts some of an HTTP server's upgrade requests, and can hide them from its other listeners.
 * Node calls every `upgrade` listener, and frameworks' WebSocket plugins answer every call, with a
 * 404 if need be. To hide an upgrade, each listener is replaced with a wrapper. Like a wrapper from
 * `EventEmitter.once`, it has the original as its `listener` property, so that `off` and
 * `listeners` still find that. Wrapping the server's `emit` would not work, because Fastify binds
 * it early to forward the upgrades of its second address.
 */
import type { EventEmitter } from "node:events";
import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";

export type Upgrade = (request: IncomingMessage, stream: Duplex, head: Buffer) => void;

/**
 * The outcome of offering an upgrade: ours and `hidden` from the other listeners, `taken` but
 * passed to them too, or `unwanted`.
 */
type UpgradeOutcome = "hidden" | "taken" | "unwanted";

interface UpgradeHandler {
  /** Handles an HTTP upgrade request if it is meant for this handler, and returns the outcome. */
  readonly take: (...upgrade: Parameters<Upgrade>) => UpgradeOutcome;
  /** Called for an upgrade that is not ours if the server has no other listener. */
  readonly onUnwanted: (stream: Duplex) => void;
}

export class UpgradeListeners {
  readonly #server: EventEmitter;
  readonly #handler: UpgradeHandler;
  readonly #outcomes = new WeakMap<IncomingMessage, UpgradeOutcome>();
  readonly #wrappers = new WeakSet<object>();
  #isAttached = false;
  #mayHide = false;

  constructor(server: EventEmitter, handler: UpgradeHandler) {
    this.#server = server;
    this.#handler = handler;
  }

  /**
   * Starts intercepting upgrades.
   * @param mayHide true to wrap the other listeners, so that upgrades can be hidden from them
   */
  attach(mayHide: boolean): void {
    if (!this.#isAttached)
      this.#server.on("newListener", this.#onChange).on("removeListener", this.#onChange);
    this.#isAttached = true;
    this.#mayHide ||= mayHide;
    this.#arrange();
  }

  /**
   * Stops intercepting. The wrappers stay in place, and pass on every upgrade that `take` does not
   * want.
   */
  detach(): void {
    this.#isAttached = false;
    this.#server.off("newListener", this.#onChange).off("removeListener", this.#onChange);
    this.#server.off("upgrade", this.#ownListener);
  }

  /**
   * Rearranges the listeners in a microtask, because `newListener` fires before the listener is
   * added.
   */
  readonly #onChange = (event: unknown): void => {
    if (event === "upgrade") void Promise.resolve().then(() => this.#isAttached && this.#arrange());
  };

  readonly #ownListener: Upgrade = (request, stream, head) => {
    if (
      this.#take(request, stream, head) === "unwanted" &&
      this.#server.listenerCount("upgrade") === 1
    )
      this.#handler.onUnwanted(stream);
  };

  /**
   * Wraps the other listeners, and adds our own only if no wrapper would see the upgrades. We avoid
   * being an extra listener, because Hono refuses an unknown path only if it is the sole one.
   */
  #arrange(): void {
    const server = this.#server;
    const others = server
      .rawListeners("upgrade")
      .filter((each): each is Upgrade => each !== this.#ownListener);
    // Skip a listener that is a wrapper already, whether from `#wrap` or from `once`.
    const wrapped = others.map((each) =>
      "listener" in each || !this.#mayHide ? each : this.#wrap(each),
    );
    if (wrapped.some((each, at) => each !== others[at])) {
      server.removeAllListeners("upgrade");
      for (const each of wrapped) server.on("upgrade", each);
    }
    if (wrapped.some((each) => this.#wrappers.has(each))) server.off("upgrade", this.#ownListener);
    else if (!server.listeners("upgrade").includes(this.#ownListener))
      server.on("upgrade", this.#ownListener);
  }

  #wrap(listener: Upgrade): Upgrade {
    const wrapper: Upgrade = (...upgrade) =>
      this.#take(...upgrade) === "hidden" || listener.apply(this.#server, upgrade);
    this.#wrappers.add(wrapper);
    return Object.assign(wrapper, { listener });
  }

  /**
   * Offers an upgrade to the handler once, however many wrappers see it, and returns the outcome.
   */
  #take(...upgrade: Parameters<Upgrade>): UpgradeOutcome {
    const outcome = this.#outcomes.get(upgrade[0]) ?? this.#handler.take(...upgrade);
    this.#outcomes.set(upgrade[0], outcome);
    return outcome;
  }
}
