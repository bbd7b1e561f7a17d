// Loaded into the programs that call the emulator over TLS. With Node's default curves, a handshake costs several times as much.
import tls from 'node:tls';

// PostgreSQL has only P-256.
tls.DEFAULT_ECDH_CURVE = 'X25519:P-256';
