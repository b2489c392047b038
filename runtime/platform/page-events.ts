/**
 * Whether the browser is suspending or resuming the page, given a `pagehide`, `pageshow`, `freeze` or
 * `resume` event. A listener on the window also gets the events of these names that a script dispatches
 * on any element. No event of the browser follows those, so a page that believed one would wait for good.
 */
export function isSuspensionEvent(event: Event): boolean {
  // Without `persisted`, the page is being loaded or unloaded, and not cached.
  return event.isTrusted && (!("persisted" in event) || event.persisted === true);
}
