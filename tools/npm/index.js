// The npm package raftmq. The program is in a second package, which npm chooses by the platform.
const name = `@raftmq/${process.platform}-${process.arch}`;
const file = process.platform === 'win32' ? 'raftmq.exe' : 'raftmq';

/** The path of the program, for a fixture that starts the broker itself. */
exports.program = findProgram();

function findProgram() {
    try {
        return require.resolve(`${name}/${file}`);
    } catch (cause) {
        const advice = 'put its file beside the file of the package raftmq, and install again without --omit=optional';
        throw new Error(`raftmq: the package ${name} is not installed; ${advice}`, { cause });
    }
}
