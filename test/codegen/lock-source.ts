/** A choreography that acquires the operation "door" without `clerk`, and releases with these params. */
export function lockSource(params: string): string {
  return `import { choreography, one, type } from "aura-choreography/dsl";
import { AbortPoll, Ask, ask } from "./parts.ts";

export const gate = "gate";
export function ofGate() { return { operation: "gate" }; }
${["take", "give"].map(callee).join("\n")}
export const poll = choreography("poll", { roles: { chair: one, clerk: one }, session: "Take . Give . Done", params: type<object>(), abort: AbortPoll, sealed: false })
  .acquire("Take", { lock: "keys", choreography: take, roles: { holder: "chair" }, params: () => ({ operation: "door" }) })
  .release("Give", { lock: "keys", choreography: give, roles: { holder: "chair" }, params: ${params} })
  .broadcast("Done", { by: "chair", event: Ask, payload: ask, within: 5 })
  .returns("Done");
`;
}

function callee(name: string): string {
  return `export const ${name} = choreography("${name}", { roles: { holder: one }, session: "Ask", params: type<object>(), abort: AbortPoll })
  .broadcast("Ask", { by: "holder", event: Ask, payload: ask, within: 5 }).returns("Ask");`;
}
