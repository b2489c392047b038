/** A durable runtime under measurement. */
export interface Contender {
  /** Runs one session in which two parties exchange `rounds` messages in each direction, in turns. */
  readonly rally: (rounds: number) => Promise<unknown>;
  /** Runs one session with `count` actions, each of whose answers is durable before the next begins. */
  readonly steps: (count: number) => Promise<unknown>;
  readonly close: () => Promise<unknown>;
}
