/** How a server process of a crash test talks to the test. */
import type { SessionService } from "../../../../hosts/server/index.ts";
import { CRASH_LOOP_THRESHOLD } from "../../../../runtime/session/host/stall.ts";

export const report = (news: object): void => void process.send?.(news);

/** With a kill every second or two, three can hit one session, which then stalls for minutes. An operator would retry it. */
export function retryOrReport(service: Pick<SessionService, "retry">, text: string): void {
  const id = /processes in a row have stopped.*service\.retry\("([^"]+)"\)/.exec(text)?.[1];
  if (id === undefined) report({ error: text });
  else service.retry(id).catch((failure: unknown) => report({ error: String(failure) }));
}

/** Call at the start. A process that is killed just after it has blocked a session has not stored its retry. */
export async function retryStalled(service: Pick<SessionService, "list" | "retry">): Promise<void> {
  for (const { id, blocked } of await service.list())
    if (blocked?.retryAt !== undefined && blocked.attempts >= CRASH_LOOP_THRESHOLD)
      await service.retry(id);
}
