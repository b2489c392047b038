/** Options of the plugin for Vite, esbuild and webpack. @tier everyday */
export interface PluginOptions {
  /**
   * The files with choreographies, relative to the bundler's root. Default: every source under the root that exports
   * one, and those that these sources import scripts from.
   */
  readonly files?: readonly string[];
  /**
   * Roles whose actions must stay out of browser bundles, as `"ROLE"` or `"PROTOCOL.ROLE"`. They are added to the
   * roles that the package's sources pass to `serve`. Only their inline actions are found this way.
   */
  readonly served?: readonly string[];
  /**
   * Code of served roles that anybody may read, so that a browser bundle with it still builds. Each entry is
   * `"ROLE"`, `"PROTOCOL.ROLE"`, or a file relative to the bundler's root.
   */
  readonly exposed?: readonly string[];
}
