using Xunit.v3;

// Many of these tests wait for a timeout. With one class per core, the cores would often be idle.
[assembly: Parallelization(MaxThreads = 4)]
