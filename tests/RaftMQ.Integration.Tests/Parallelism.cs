using Xunit.v3;

// Most of these tests wait for a node. With one class for each core, the cores would often be idle.
[assembly: Parallelization(MaxThreads = 6)]
