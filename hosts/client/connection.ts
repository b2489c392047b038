/** What a user interface can show of a client's connection. */
import type { RunConnection, Progress } from "../../runtime/session/observe/progress.ts";
import type { Link } from "../wire/link.ts";

/**
 * Keeps `progress.connection` up to date. Returns the function to call when `read` may have changed.
 *
 * @param read its `isStored` says whether a store has the session, whatever events are on their way
 */
export function followConnection(
  progress: Progress,
  link: Link,
  read: () => RunConnection,
): () => void {
  let prompts = 0;
  /** How many events there were when a prompt closed, until its answer has become one or the role rests. */
  let answeredAt: number | undefined;
  const update = (): void => {
    const { isStored, isReconnecting } = read();
    const { length } = progress.open;
    if (length < prompts) answeredAt = link.offered;
    else if (length > prompts || (answeredAt !== undefined && progress.waits.length > 0))
      answeredAt = undefined;
    prompts = length;
    progress.connect({
      isStored: isStored && link.isDelivered && answeredAt !== link.offered,
      isReconnecting,
    });
  };
  progress.watch(update);
  return update;
}
