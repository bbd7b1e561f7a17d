/** What the stories need of Core Lightning: nodes, one peer with which they have a channel, and a chain. */
export interface Network extends AsyncDisposable {
  readonly peer: Peer;
  /** Starts `lightningd --lightning-dir=DIR --regtest`, or a printed command, with the config that it finds there. Rejects if it ends instead. */
  start(dir: string, command?: string): Promise<Lightningd>;
  /** Sends coins to the node's on-chain wallet, and buries them deeper than a new database looks. */
  fund(node: Lightningd, sat: number): Promise<void>;
  readOnchainSat(node: Lightningd): Promise<number>;
  /** Sets how far the bitcoind of the machine `dir` has got. `catching up`: it has every block that the node has seen. */
  setBitcoind(dir: string, state: BitcoindState): void;
  /** Prepares the empty `dir` for `cutPower`. */
  addMachine(dir: string): void;
  /** Cuts the power of the node's machine and boots it again. That undoes the node's last commit. */
  cutPower(node: Lightningd): Promise<void>;
  /** Mines until the closed channel's funds have arrived in this node's wallet, or the peer has taken them. */
  settle(node: Lightningd): Promise<Settlement>;
}

export type BitcoindState = 'far behind' | 'catching up' | 'synchronized';

export interface Settlement {
  /** Whether the peer has seen a revoked state, and takes all funds. */
  readonly isPenalized: boolean;
  readonly onchainSat: number;
}

export interface Peer {
  /** Opens a channel, and gives the node `PUSHED_SAT` of it. */
  openChannel(node: Lightningd): Promise<void>;
  /** Tries until the invoice is paid. Resolves to false if the node ends first. */
  pay(node: Lightningd, invoice: Invoice): Promise<boolean>;
  /** Adds its own coins to the channel, which gets a new funding output. Resolves when both nodes use that. */
  splice(node: Lightningd): Promise<void>;
  forceClose(): Promise<void>;
  stop(): Promise<void>;
  start(): Promise<void>;
}

export const PUSHED_SAT = 400_000;

export interface Invoice {
  readonly sat: number;
  readonly hash: string;
  readonly secret: string;
}

export interface Channel {
  readonly balanceSat: number;
  /** The peer has proved that this node's state is old. */
  readonly hasLostState: boolean;
}

export interface Lightningd {
  readonly id: string;
  /** What it and its plugins have logged. */
  readonly log: string;
  createInvoice(sat: number): Promise<Invoice>;
  /** Waits until the peer has answered for the channel. */
  hearPeer(): Promise<Channel>;
  forceClose(): Promise<void>;
  /** Begins to stop, by `lightning-cli stop`. Another plugin keeps it running until `stop`. */
  beginStop(): Promise<void>;
  /** Resolves when it has ended. */
  stop(): Promise<void>;
  /** SIGKILL. */
  kill(): Promise<void>;
}
