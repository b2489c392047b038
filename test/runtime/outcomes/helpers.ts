import type { ProtocolError } from "../../../dsl/errors/errors.ts";

/** The run's result, or the reason of its error. */
export function endOf({ result }: { readonly result: Promise<unknown> }) {
  return result.then(
    (value) => value ?? "done",
    (error: ProtocolError) => error.reason,
  );
}

export async function promptOf<Asked>(run: { prompts(): AsyncIterable<Asked> }) {
  for await (const prompt of run.prompts()) return prompt;
  throw new Error("the run has ended without a prompt");
}

export function bankAccount() {
  const log: string[] = [];
  const run = () => (log.push("charge"), "ch_1");
  return {
    log,
    charge: { run, undo: () => void log.push("refund") },
    save: () => void log.push("save"),
  };
}

export function soldOut(): never {
  throw new Error("sold out");
}
