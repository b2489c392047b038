/** Two devices in one page, each followed by `useRun` in StrictMode. The page hydrates what a server rendered. */
import { StrictMode, createElement } from "react";
import { hydrateRoot } from "react-dom/client";
import { renderToString } from "react-dom/server";
import { ask, localAgents } from "../../../runtime/index.ts";
import type { PromptingRun } from "../../../runtime/index.ts";
import { poll } from "../../contracts/people/generated/poll.protocol.ts";
import { RunView } from "./run-view.ts";

const [ann, ben] = localAgents("ann", "ben");
const main = document.body.appendChild(document.createElement("main"));
let runs: readonly (PromptingRun<unknown> | undefined)[] = [];
let root: ReturnType<typeof hydrateRoot> | undefined;

const tree = () =>
  createElement(StrictMode, null, ...runs.map((run) => createElement(RunView, { run })));

const page = {
  async start(): Promise<void> {
    const participants = { host: "ann", voter: ["ben"] };
    const host = ann.start(poll, { participants, actions: { host: { Close: ask } } });
    const invitation = await ben.invitations(poll).next();
    runs = [host, ben.join(invitation, { actions: { voter: { Vote: ask } } })];
    if (root !== undefined) return root.render(tree());
    main.innerHTML = renderToString(tree());
    root = hydrateRoot(main, tree());
  },
  async answer(index: number, value: unknown): Promise<void> {
    for await (const prompt of runs[index]?.prompts() ?? []) return prompt.answer(value);
  },
  cancel: (): void => runs[0]?.cancel(),
  forget(): void {
    runs = [undefined, undefined];
    root?.render(tree());
  },
};

declare global {
  var polling: typeof page;
}
globalThis.polling = page;
