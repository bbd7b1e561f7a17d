import { lightningLedger } from '#protocols/lightning/ledger.ts';
import { lightning } from '#protocols/lightning/lightning.ts';
import { behavesLikeALedger } from '../../conformance/behaves-like-a-ledger.ts';
import { behavesLikeAProtocol } from '../../conformance/behaves-like-a-protocol.ts';

behavesLikeAProtocol(lightning, {});
behavesLikeALedger(lightningLedger, {
  name: 'shop',
  protocol: 'lightning',
  folder: '/home/bitcoin/.lightning/bitcoin',
});
