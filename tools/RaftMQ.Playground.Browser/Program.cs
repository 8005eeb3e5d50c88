// The SDK requires an entry point, but it is never executed. The scripts call the methods of Exports directly.
return 0;
