/** Whether an account gets more expensive with age. All times are CPU times. */
import { benchAccountEvents } from "./account-events.ts";
import { benchLoop } from "./loop.ts";
import { benchSessions } from "./sessions.ts";

export async function benchAgeing(print: (line: string) => void): Promise<void> {
  await benchLoop(print);
  await benchAccountEvents(print);
  await benchSessions(print);
}
