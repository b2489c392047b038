import type { LogClient, LogPage } from "../../wire/log-client.ts";

/**
 * Reads a relay log once, from its start to its current end. The promise never settles if the
 * client closes first.
 */
export function readToEnd(
  logs: LogClient,
  channel: string,
  onPage: () => void,
): Promise<readonly LogPage[]> {
  const pages: LogPage[] = [];
  return new Promise((resolve) => {
    const stop = logs.read(channel, "", (page) => {
      if (page.isGap) pages.length = 0;
      pages.push(page);
      onPage();
      if (!page.isCurrent) return;
      stop();
      resolve(pages);
    });
  });
}
