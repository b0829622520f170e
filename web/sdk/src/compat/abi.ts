import { parseAbi } from 'viem'

/**
 * The functions and errors that only the bridges of v0.2.0 and v0.3.0 have. Their token bridges have
 * those of the daily limit.
 */
export const limitedBridgeAbi = parseAbi([
  'function collect(address to)',
  'function collectable(address to) view returns (uint256)',
  'function leftToday() view returns (uint256)',
  'function owed(address to) view returns (uint256)',
  'function hasMoved() view returns (bool)',
  'function movesAt() view returns (uint64)',
  'function pendingVerifier() view returns (address next, uint64 changesAt)',
  'function successor() view returns (address)',
  'error BridgeMoved(address successor)',
  'error BridgePaused(uint64 until)',
])
