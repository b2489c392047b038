/** Lets a page handle its input, timers and messages between two slices of a long computation. */

/**
 * Resolves in a new task, behind the tasks that are already queued. It uses a message, because
 * browsers delay a timer by 4 ms, and by a second or more in a hidden tab.
 */
export function nextTask(): Promise<void> {
  const { port1, port2 } = new MessageChannel();
  return new Promise((resolve) => {
    port1.addEventListener("message", () => {
      port1.close();
      resolve();
    });
    port1.start();
    port2.postMessage(undefined);
  });
}
