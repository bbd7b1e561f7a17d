export interface KeyedNodeSite {
  /** The value of the config's key `vpc`. */
  readonly vpc: string;
  readonly password: string;
  /** The ARN of the secret that has the password. */
  readonly secret: string;
}

/** A ledger's `node-on-aws.ts`: a node without a database, whose keys a Lambda function fetches as the component `keys`. */
export interface KeyedNode {
  readonly name: string;
  /** Starts a fake of the node. `settings` are its keys in the config, as YAML, without the name. */
  readonly start: (site: KeyedNodeSite) => Promise<{ readonly fake: AsyncDisposable; readonly settings: string }>;
}
