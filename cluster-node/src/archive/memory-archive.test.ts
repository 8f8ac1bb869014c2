import { archiveContract } from './archive-contract.fixture.ts';
import { MemoryArchive } from './memory-archive.fixture.ts';

archiveContract('memory', () => new MemoryArchive());
