// The scripts call Exports. They never run this entry point, which the SDK requires.
return 0;
