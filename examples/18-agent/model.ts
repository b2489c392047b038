/** The model's side of one conversation. One streaming request serves all the actions of an answer. */
import type { RoleActions } from "aura-choreography/dsl";
import type { Notice } from "aura-choreography/runtime";
import type { agent } from "./generated/agent.protocol.ts";

export interface Model {
  readonly actions: RoleActions<typeof agent, "model">;
  /**
   * Call this with each notice of the model's role, from `run.events()` or from the `observe`
   * option of `serve`.
   */
  readonly observe: (notice: Notice) => void;
}

async function* tokens(url: string, prompt: string, signal: AbortSignal): AsyncGenerator<string> {
  const response = await fetch(url, { method: "POST", body: prompt, signal });
  if (!response.ok || response.body === null) throw new Error(`HTTP ${response.status}`);
  let rest = "";
  for await (const chunk of response.body.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    yield* lines;
  }
}

export function modelAt(url: string): Model {
  let request = new AbortController();
  let stream: AsyncGenerator<string> | undefined;
  let token = "";
  return {
    actions: {
      // An action's own `signal` also fires when the action returns, so it would end the request after one token.
      "Token | Done": async ({ Prompt, turn }) => {
        if (turn === 0) {
          request = new AbortController();
          stream = tokens(url, Prompt, request.signal);
        }
        // A restart loses the request, and so ends the answer.
        const next = await stream?.next();
        if (next === undefined || next.done === true) return "Done";
        token = next.value;
        return "Token";
      },
      Token: () => token,
    },
    // The request ends with its race, or with the session.
    observe: (notice) => {
      if ("winner" in notice || notice.kind === "aborted") request.abort();
    },
  };
}
